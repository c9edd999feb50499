// Reveals the hidden fault of a blind game day.
import type { ExerciseMoment } from '#schema/journal/exercise.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { clockOf } from '../format/clock.ts'
import type { Fact } from './content.ts'

const prefixes: Partial<Record<ExerciseMoment['kind'], string>> = { fault: 'Fault: ', repair: 'Team: ' }

/** The summary, and each moment with its time from the fault. Empty for any other drill. */
export function exerciseFacts(journal: Journal): readonly Fact[] {
  if (journal.exercise === undefined) return []
  const { summary, timeline } = journal.exercise
  const zeroNs = BigInt(timeline.find(({ kind }) => kind === 'fault')?.atNs ?? clockOf(journal).zeroNs)
  const moments = timeline.map(({ atNs, kind, text }) => ({
    label: `${(sinceMs(zeroNs, atNs) / 1000).toFixed(1)} s`,
    text: (prefixes[kind] ?? '') + text,
  }))
  return [{ label: 'Revealed', text: summary }, ...moments]
}
