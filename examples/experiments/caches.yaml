# Copy this file and run it with `firedrill compare FILE`. See docs/reference/experiments.md.
title: Stale reads and read latency of each cache mode
runs: 3
topology: multi-writer
set: { topology.cache-ttl: 5s, topology.batch-interval: 20ms, load.rate: 90/s, load.reads: 0.9, load.keys: 16 }
variants:
  - { name: no-cache }
  - { name: ttl, set: { topology.cache: ttl } }
  - { name: invalidate, set: { topology.cache: invalidate } }
  - { name: hierarchical, set: { topology.cache: hierarchical } }
tables:
  - runbook: runbooks/compare/no-fault.yaml
    columns: [stale-reads, stale-age-max, read-latency-1, read-latency-2]
scatter: { x: stale-age-max, y: stale-reads }
notes: [Cache entries expire after 5 s]
