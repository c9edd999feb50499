const words = ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight']

/** Spells out counts up to eight (0 is `no`), and uses digits for larger ones. */
export function spellNumber(count: number): string {
  return words[count] ?? String(count)
}
