// Determines what an app has lost in each move (a failover, failback or restore), and which of the state that was left
// behind explains the loss.
import { type ComparedPage, locationOf, type StateComparison, type StateItem } from '#schema/record/app-state.ts'
import { loadClients } from '#schema/record/traffic.ts'
import type { SecondRegion } from '#schema/topology/second-region.ts'
import { policy } from '../../policy.ts'
import type { History } from '../history/history.ts'
import { edgesOf } from '#judge/measure/services/dependencies.ts'
import { findDefect } from './pages.ts'

export interface Move extends StateComparison {
  /**
   * False if the workload itself was failing and no missing file explains that, because an outage breaks every page.
   */
  readonly isConclusive: boolean
  /** The pages that do not work even with a new login, the most telling first. */
  readonly broken: readonly ComparedPage[]
  readonly unanswered: readonly ComparedPage[]
  /** The pages that work only with a new login. */
  readonly loggedOut: readonly ComparedPage[]
  /** The folders that lack a file which a broken page names. */
  readonly needed: readonly StateItem[]
  /** The state that may explain the other pages that do not work. */
  readonly suspected: readonly StateItem[]
  /** True if pages are broken, and nothing that is known to be lost can explain them. */
  readonly isUnexplained: boolean
  /** For each suspected service that nothing has replaced, the services whose traffic shows that they use it. */
  readonly callers: ReadonlyMap<string, readonly string[]>
  /** The state that may explain `loggedOut`. */
  readonly sessionHolders: readonly StateItem[]
  /** The stores that may explain the lost jobs. */
  readonly jobHolders: readonly StateItem[]
  readonly lostKeys: readonly StateItem[]
}

/** Patterns for a store's name, which is the only evidence of what the store is used for. */
const purposes = { cache: /cache/i, sessions: /sess/i, jobs: /queue|broker|job|task|mq|kafka|nats/i }
export const hasPurpose = ({ service }: StateItem, purpose: keyof typeof purposes): boolean =>
  purposes[purpose].test(service)
const hasOtherPurpose = (store: StateItem): boolean => Object.values(purposes).some((name) => name.test(store.service))

/** Whether an item's name shows that it holds sessions. */
export function hasSessions(item: StateItem): boolean {
  if (item.kind === 'tables') return purposes.sessions.test(item.path!)
  return item.kind === 'sessions' || (item.kind === 'store' && hasPurpose(item, 'sessions'))
}

export const lostFilesOf = ({ files }: StateItem): number => (files ? files.missing + files.different : 0)

/** Whether the generated second region is configured to replicate or copy the item. */
export function isCarried(item: StateItem, plan: SecondRegion | undefined): boolean {
  if (item.kind === 'store' && plan?.replicated.includes(item.service)) return true
  return plan?.copies.some(({ service, path }) => service === item.service && path === item.path) ?? false
}

/**
 * Whether the container that took over has recreated most of these files itself, which suggests that they are a cache.
 */
function isRebuilt({ kind, files }: StateItem): boolean {
  if (kind === 'derived') return true
  return files !== undefined && files.total >= policy.minRebuiltFiles && files.missing < files.total / 2
}

/**
 * Whether an item looks like settings: a hidden folder, or files that the replacement container has its own version of.
 */
const isLikeSettings = ({ path = '', files }: StateItem): boolean => /\/\.[^/]+$/.test(path) || files?.missing === 0

const firstNonEmpty = (...choices: (readonly StateItem[])[]) => choices.find(({ length }) => length > 0) ?? []

/** Orders pages as examples. A path without secrets is the best, and a short one is easiest to try. */
function byClarity(left: ComparedPage, right: ComparedPage): number {
  const rank = ({ name, namedFolders }: ComparedPage): number =>
    Number(name.includes('***') || !name.startsWith('/')) + Number(!namedFolders)
  return rank(left) - rank(right) || left.name.length - right.name.length
}

/** The services that call each absent service. Only the services that have answered a caller are included. */
function findCallers({ evidence }: History['record'], absent: readonly StateItem[]): Move['callers'] {
  const used = edgesOf(evidence.traffic ?? []).filter(
    ({ caller, replies }) => caller !== loadClients && replies.some((count) => count > 0),
  )
  const entries = absent.map(({ service, holder }) => {
    const callers = used.flatMap(({ caller, callee }) => (callee === holder ? caller : []))
    return [service, [...new Set(callers)]] as const
  })
  return new Map(entries.filter(([, callers]) => callers.length > 0))
}

function measureMove(comparison: StateComparison, { record, lostMarkers, effects }: History): Move {
  const { pages, items } = comparison
  const plan = record.runbook.topology.secondRegion
  const { unanswered = [], broken = [] } = Object.groupBy(pages.toSorted(byClarity), ({ reading }) => {
    const defect = findDefect(reading)
    if (defect === null) return 'working'
    return defect === 'no-answer' ? 'unanswered' : 'broken'
  })
  const loggedOut = pages.filter(({ withOldLogin: old }) => old && ![null, 'no-answer'].includes(findDefect(old)))

  const left = items.filter((item) => !isCarried(item, plan))
  const lost = left.filter((item) => lostFilesOf(item) > 0)
  const lostOf = (...kinds: StateItem['kind'][]) => lost.filter(({ kind }) => kinds.includes(kind))
  const stores = left.filter(({ kind, isDatabase, successor }) => kind === 'store' && !isDatabase && successor !== null)
  const generalStores = stores.filter((store) => !hasOtherPurpose(store))
  const storesFor = (purpose: keyof typeof purposes) => stores.filter((store) => hasPurpose(store, purpose))
  const tables = left.filter(({ kind }) => kind === 'tables')
  const lostKeys = lostOf('keys').filter(({ successor }) => successor !== null)

  const namedBy = ({ namedFolders }: ComparedPage): readonly StateItem[] => {
    const named = items.filter((item) => namedFolders?.includes(locationOf(item)))
    // Prefer folders that the app does not rebuild, because a search index often contains the page's name too.
    return firstNonEmpty(
      named.filter((item) => !isRebuilt(item)),
      named,
    )
  }
  // The files' access times would show more exactly which folders a page needs, but a snapshot reads every file, and
  // many engines do not keep them.
  const needed = items.filter((item) => broken.some((page) => namedBy(page).includes(item)))
  const isConclusive = comparison.isServing || needed.length > 0
  const unexplained = [...broken.filter(({ namedFolders }) => !namedFolders), ...unanswered]
  const hasServerError = unexplained.some(({ reading }) => (reading.status ?? 500) >= 500) || !isConclusive
  const absent = items.filter(({ kind, successor }) => successor === null && ['service', 'store'].includes(kind))
  const callers = findCallers(record, absent)
  const called = absent.filter(({ service }) => callers.has(service))
  const likely = [
    ...(hasServerError ? firstNonEmpty(called, absent) : []),
    ...lostOf('files').filter((item) => !isRebuilt(item) && (needed.length === 0 || !isLikeSettings(item))),
    // Lost keys may explain a failed login or missing text, because an app may omit a value that it cannot decrypt.
    ...(comparison.loginError !== undefined || unexplained.some(({ reading }) => reading.lackedText) ? lostKeys : []),
    ...generalStores,
    ...tables,
  ]
  const unlikely = [...lostOf('files', 'derived', 'keys'), ...stores.filter((store) => !hasPurpose(store, 'cache'))]
  // Suspect no other state if the database has lost its earlier rows, which alone explains any broken page.
  const hasDoubt = (unexplained.length > 0 || !isConclusive) && lostMarkers.length === 0
  const suspected = hasDoubt ? firstNonEmpty(likely, needed, unlikely).filter((item) => !needed.includes(item)) : []

  const namedSessions = [...lost, ...stores, ...tables].filter(hasSessions)
  const sessionHolders = firstNonEmpty(namedSessions, [...lostKeys, ...generalStores, ...tables], storesFor('cache'))
  const hasLostJobs = effects !== undefined && Math.max(effects.skipped, effects.lost) > 0
  return {
    ...comparison,
    isConclusive,
    broken,
    unanswered,
    loggedOut,
    needed,
    suspected,
    isUnexplained: hasDoubt && broken.length > 0 && needed.length + suspected.length === 0,
    callers,
    sessionHolders: loggedOut.length > 0 ? sessionHolders : [],
    jobHolders: hasLostJobs ? firstNonEmpty(storesFor('jobs'), generalStores) : [],
    lostKeys,
  }
}

export function measureMoves(history: History): readonly Move[] {
  return history.record.evidence.appState?.comparisons.map((comparison) => measureMove(comparison, history)) ?? []
}

/** One item for each location, in the order of their first appearance. */
export function distinctItems(items: readonly StateItem[]): readonly StateItem[] {
  return [...Map.groupBy(items, locationOf).values()].map(([first]) => first!)
}
