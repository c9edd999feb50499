# Three regions that all accept writes and merge their conflicts.
# See docs/learn/multi-writer.md for the clocks, merge rules and caches.
stack: multi-writer
