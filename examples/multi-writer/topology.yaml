# A user's merge rule. See docs/learn/multi-writer.md.
stack: multi-writer
rules:
  'register:': { module: top-three.mjs }
  'counter:': counter
  'bank:': counter
  'or-set:': set
