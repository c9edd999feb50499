# A user's merge rule. See docs/explanation/conflict-resolution.md.
stack: multi-writer
rules:
  'register:': { module: top-three.mjs }
  'counter:': counter
  'bank:': counter
  'or-set:': set
