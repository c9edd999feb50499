// Examples of the rules about the state that stays behind.
import type { DrillRecord } from '#judge/measure/record.ts'
import type { ComparedPage, StateComparison, StateItem } from '#schema/record/app-state.ts'
import type { SecondRegion } from '#schema/topology/second-region.ts'
import { doesNotApply, type Examples, fails, isUnknown, passes, warns } from './examples.ts'
import { good, withEvidence, withObjectives, withStep, withTopology } from './records.ts'
import { withChange } from './responses.ts'

const app = { service: 'app', holder: 'app', successor: 'app-b' }
export const empty = {
  total: 0,
  isPartial: false,
  missing: 0,
  different: 0,
  overdue: 0,
  arrived: 0,
  oldestLostMs: 0,
}
export const lost = { ...empty, total: 3, missing: 3, overdue: 3, oldestLostMs: 60_000 }
export const arrived = { ...empty, total: 3, arrived: 3 }
export const uploads: StateItem = { ...app, kind: 'files', path: '/data/uploads', place: 'volume', files: lost }
export const keys: StateItem = { ...app, kind: 'files', path: '/etc/app.key', place: 'container', files: lost }
export const store = (service: string, product = 'redis'): StateItem => ({
  kind: 'store',
  service,
  holder: service,
  successor: `${service}-b`,
  product,
  isReplicable: product === 'redis',
})
export const database: StateItem = { ...store('db', 'postgres'), isDatabase: true }

const working = { status: 200, keptRatio: 1, sizeRatio: 1 }
export const home: ComparedPage = { name: '/', reading: working }
export const photo: ComparedPage = { name: '/photo.png', reading: { status: 404 }, namedFolders: ['app:/data/uploads'] }
export const loggedOut: ComparedPage = { ...home, withOldLogin: { status: 200, isLoginPage: true } }
export const page = (reading: Partial<ComparedPage['reading']>): ComparedPage => ({
  name: '/list',
  reading: { ...working, ...reading },
})

export function compared(
  pages: readonly ComparedPage[],
  items: readonly StateItem[] = [],
  changes: Partial<StateComparison> = {},
): DrillRecord {
  const comparison = { isServing: true, hasLogin: true, pages: [home, ...pages], items, ...changes }
  return withEvidence(good, { appState: { comparisons: [comparison] } })
}

export function generated(record: DrillRecord, plan: Partial<SecondRegion> = {}): DrillRecord {
  const defaults = { replicated: ['db'], copies: [], intervalMs: 10_000, firstRegionOnly: [] }
  return withTopology(record, { secondRegion: { pattern: 'pilot-light', ...defaults, ...plan } })
}

export const copyingUploads = { copies: [{ service: 'app', path: '/data/uploads' }] }
export const mail: StateItem = { kind: 'service', service: 'mail', holder: 'mail', successor: null }
export const usedByApp = (record: DrillRecord, callee: string): DrillRecord => {
  const flow = { callee, protocol: 'tcp', port: 25, connections: [1], messages: [4], replies: [4] } as const
  return withEvidence(record, { traffic: [{ caller: 'app', endsMs: [1000], flows: [flow] }] })
}
export const carts: StateItem = { ...store('db'), kind: 'table', path: 'carts', product: undefined }
const emptied = page({ keptRatio: 0.3, sizeRatio: 0.4 })
const noAnswer = page({ status: null })
export const requiringSessions = (record: DrillRecord) => withObjectives(record, { sessions: 'kept' })

export const stateExamples: Examples = {
  'pages-survive': [
    doesNotApply('a drill without a move', good, 'no state can stay behind'),
    doesNotApply('an app without pages', compared([], [uploads], { pages: [] }), 'no page was compared'),
    doesNotApply('an outage', compared([page({ status: 503 })], [], { isServing: false }), 'no page was compared'),
    passes('unchanged pages, although files stayed behind', compared([page({})], [uploads]), 'all 2 compared pages'),
    passes('a page that only needs a new login', compared([loggedOut]), 'all 2 compared pages'),
    passes('a list of new rows', compared([page({ keptRatio: 0.1, sizeRatio: 0.5, hasNewRows: true })]), 'all 2'),
    passes('a list that is no longer empty', compared([page({ keptRatio: 0.1, sizeRatio: 4 })]), 'all 2'),
    passes('a log with a new error', compared([page({ error: 'Connection refused', sizeRatio: 1.1 })]), 'all 2'),
    fails('a lost file that breaks the workload', compared([photo], [uploads], { isServing: false }), '1 of 2 pages'),
    fails('a lost file that gives the load an error page', withChange(compared([photo], [uploads]), {}), '1 of 2'),
    fails('a lost upload', compared([photo], [uploads]), 'The missing files are in app:/data/uploads'),
    fails(
      'an error with status 200',
      compared([page({ keptRatio: 0.7, error: 'It cannot be read' })], [uploads]),
      '‹/list›, which says ‹It cannot be read›. It may need app:/data/uploads',
    ),
    fails('an emptied page', compared([emptied]), 'has lost its content'),
    fails('a redirect to an installer', compared([page({ keptRatio: 0, sizeRatio: 2, isElsewhere: true })]), '/list'),
    fails('a placeholder image', compared([page({ keptRatio: undefined, sizeRatio: 3 })]), 'is another file'),
    fails(
      'a read that lacks its key',
      compared([{ name: 'read', reading: { ...working, isRejected: true } }], [store('cache'), store('redis')]),
      'the request "read", which lacks the expected content. It may need cache or redis',
    ),
    fails('a lost service', compared([noAnswer], [mail]), 'It may need mail'),
    fails(
      'a value that a lost key has encrypted',
      compared([page({ lackedText: { quote: 'Your IBAN: …', wasReplaced: false } })], [keys]),
      'which lacks the text ‹Your IBAN: …›. It may need app:/etc/app.key',
    ),
    isUnknown(
      'another value in the second region',
      compared([page({ lackedText: { quote: 'Balance: … EUR', wasReplaced: true } })]),
      '‹/list› shows something else in place of ‹Balance: … EUR›',
    ),
    fails('the rows of an unlogged table', compared([emptied], [database, carts]), 'It may need db:carts'),
    fails(
      'lost settings, beside one lost upload',
      compared([photo, emptied, emptied, emptied], [uploads, keys], { loginError: 'status 500' }),
      'such as ‹/list›, which has lost its content. A new login fails (status 500). The missing files are in app:/data/uploads. They may also need app:/etc/app.key',
    ),
    isUnknown('a page without an answer', compared([noAnswer]), 'got no usable answer'),
    isUnknown(
      'a comparison that failed',
      withEvidence(good, { appState: { comparisons: [], error: 'no reply' } }),
      'could not be compared: no reply',
    ),
    isUnknown(
      'a failover that was not compared',
      withStep(compared([], [], { command: 'failback' }), 2, { action: 'failover' }),
      'not compared after the failover',
    ),
  ],
  sessions: [
    doesNotApply('no login', compared([], [], { hasLogin: false }), 'the workload has no login'),
    passes('a valid login', requiringSessions(compared([])), 'no page needed a new login'),
    passes('a page that only time has repaired', compared([{ ...home, withOldLogin: working }]), 'no page needed'),
    doesNotApply('a broken login', compared([photo], [], { loginError: 'status 500' }), 'no login worked'),
    warns(
      'a store without a telling name',
      compared([loggedOut], [store('kv')]),
      "in the app's memory, or depend on kv",
    ),
    warns('sessions in memory', compared([loggedOut]), "in the app's memory"),
    fails('sessions that must be kept', requiringSessions(compared([loggedOut], [keys])), 'depend on app:/etc/app.key'),
  ],
}
