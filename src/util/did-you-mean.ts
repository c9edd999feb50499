import { closest, distance } from 'fastest-levenshtein'

/** Returns ` (did you mean "x"?)` for the candidate nearest to a mistyped word, or '' if none is near. */
export function didYouMean(word: string, candidates: readonly string[]): string {
  if (candidates.length === 0 || candidates.includes(word)) return ''
  const typed = word.toLowerCase()
  const lowercase = candidates.map((candidate) => candidate.toLowerCase())
  const nearest = closest(typed, lowercase)
  // A swap of two letters counts as two edits.
  const maxEdits = typed.length < 4 ? 1 : Math.max(2, Math.floor(typed.length / 4))
  return distance(typed, nearest) <= maxEdits ? ` (did you mean "${candidates[lowercase.indexOf(nearest)]}"?)` : ''
}
