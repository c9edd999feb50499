# A user's merge rule. See contributing/conflict-resolution.md.
stack: multi-writer
rules:
  'register:': { module: top-three.mjs }
  'counter:': counter
  'bank:': counter
  'or-set:': set
