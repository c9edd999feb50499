// Determines what an app has lost in each move (a failover, failback or restore), and which of the state that was left
// behind explains the loss.
import { type ComparedPage, locationOf, type StateComparison } from '#schema/record/app-state.ts'
import type { History } from '../history/history.ts'
import { hasOldLoginExpired } from '../logouts.ts'
import { type JudgedPage, judgePages } from '../pages/after-move.ts'
import { type AssessedItem, assessItem, isDisposable } from './assess.ts'
import { assessAtRest } from './manifests.ts'

export interface Move extends StateComparison {
  readonly items: readonly AssessedItem[]
  /**
   * False if the workload itself was failing and no missing file explains that, because an outage breaks every page.
   */
  readonly isConclusive: boolean
  /** The pages that do not work even with a new login, the most telling first. */
  readonly broken: readonly JudgedPage[]
  readonly unanswered: readonly JudgedPage[]
  /** The pages that work only with a new login, unless the old one has expired on its own. */
  readonly loggedOut: readonly ComparedPage[]
  /** The parts that did not reach a successor, and whose loss could explain a symptom. */
  readonly leftBehind: readonly AssessedItem[]
  /** The folders that lack a file which a broken page names. */
  readonly needed: readonly AssessedItem[]
  /** The parts that may explain the other pages that do not work. */
  readonly suspected: readonly AssessedItem[]
}

function measureMove(comparison: StateComparison, next: StateComparison | undefined, history: History): Move {
  const { broken, unanswered, loggedOut: renewed } = judgePages(comparison.pages, next?.pages)
  const loggedOut = renewed.length > 0 && hasOldLoginExpired(history.record) ? [] : renewed

  const { atRest } = comparison
  // The inventory knows why a table differs that no replica can have.
  const unlogged = new Set(comparison.items.filter(({ kind }) => kind === 'table').map(locationOf))
  const items = comparison.items.flatMap((item): readonly AssessedItem[] => {
    if (atRest === undefined) return [{ ...item, assessment: assessItem(item, history) }]
    return assessAtRest(item, atRest, history).filter((part, index) => index === 0 || !unlogged.has(locationOf(part)))
  })
  const needed = items.filter((item) => broken.some(({ namedFolders }) => namedFolders?.includes(locationOf(item))))
  const isConclusive = comparison.isServing || needed.length > 0
  const leftBehind = items.filter(
    (item) =>
      item.assessment.state !== 'verified' &&
      !(item.assessment.isExact && item.assessment.state === 'incidental') &&
      !item.isDatabase &&
      !(item.place === 'container' && isDisposable(item)),
  )
  const isUnexplained = broken.some(({ namedFolders }) => !namedFolders) || unanswered.length > 0 || !isConclusive
  // Suspect no other state if the database has lost its earlier rows, which alone explains any broken page.
  const hasDoubt = isUnexplained && history.lostMarkers.length === 0
  // Likewise, a step that the recovery plan lacks is a better explanation than any file that stayed behind.
  const withoutStep = items.filter(({ assessment }) => assessment.missingStep !== undefined)
  // So is a lost volume, compared with the temporary files of the same service, unless it explains only other pages.
  const lostVolumes = leftBehind.filter(
    (item) => item.place === 'volume' && item.assessment.state === 'lost' && !needed.includes(item),
  )
  const hasLostVolume = ({ service }: AssessedItem): boolean => lostVolumes.some((other) => other.service === service)
  const isLikely = (item: AssessedItem): boolean => item.assessment.state !== 'incidental' || !hasLostVolume(item)
  const candidates = withoutStep.length > 0 ? withoutStep : leftBehind.filter(isLikely)
  const suspected = hasDoubt ? candidates.filter((item) => !needed.includes(item)) : []
  return { ...comparison, items, isConclusive, broken, unanswered, loggedOut, leftBehind, needed, suspected }
}

export function measureMoves(history: History): readonly Move[] {
  const comparisons = history.record.evidence.appState?.comparisons ?? []
  return comparisons.map((comparison, index) => measureMove(comparison, comparisons[index + 1], history))
}

/** The move of the case at rest that preceded this one under load. */
export function measureEarlierMoves(history: History): readonly Move[] {
  const comparisons = history.record.evidence.stateAtRest?.comparisons ?? []
  return comparisons.map((comparison) => measureMove(comparison, undefined, history))
}
