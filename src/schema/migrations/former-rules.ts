// A stored journal keeps the IDs of the rules that judged it.

/** By the ID of a rule that no longer exists, the rule that has taken over its task. Reports present the two alike. */
export const successorRules: ReadonlyMap<string, string> = new Map([
  ['effect', 'writes-arrive'],
  ['no-partial-writes', 'writes-arrive'],
  ['copy-rpo', 'writes-arrive'],
])
