// Examples of the rules about the state that stays behind.
import type { DrillRecord } from '#judge/measure/record.ts'
import type { ComparedPage, StateComparison, StateItem } from '#schema/record/app-state.ts'
import type { SecondRegion } from '#schema/topology/second-region.ts'
import { doesNotApply, type Examples, fails, isUnknown, passes, warns } from './examples.ts'
import { good, withEvidence, withObjectives, withStep, withTopology } from './records.ts'
import { withChange } from './responses.ts'

const app = { service: 'app', holder: 'app', successor: 'app-b' }
export const lost = { total: 3, missing: 3, different: 0, arrived: 0, oldestLostMs: 60_000 }
export const arrived = { total: 3, missing: 0, different: 0, arrived: 3 }
export const uploads: StateItem = { ...app, kind: 'files', path: '/data/uploads', isInVolume: true, files: lost }
export const keys: StateItem = { ...app, kind: 'keys', path: '/etc/app.key', isInVolume: false, files: lost }
export const store = (service: string, product = 'redis'): StateItem => ({
  kind: 'store',
  service,
  holder: service,
  successor: `${service}-b`,
  product,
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
const mail: StateItem = { kind: 'service', service: 'mail', holder: 'mail', successor: null }
const toMail = {
  caller: 'app',
  endsMs: [1000],
  flows: [{ callee: 'mail', protocol: 'tcp', port: 25, connections: [1], messages: [4], replies: [4] }],
} as const
const carts: StateItem = { ...store('db'), kind: 'tables', path: 'carts', product: undefined }
const emptied = page({ keptRatio: 0.3, sizeRatio: 0.4 })
const noAnswer = page({ status: null })
const requiringSessions = (record: DrillRecord) => withObjectives(record, { sessions: 'kept' })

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
      '‹/list›, which says ‹It cannot be read›. It may need app:/data/uploads, which stayed behind',
    ),
    fails('an emptied page', compared([emptied]), 'has lost its content'),
    fails('a redirect to an installer', compared([page({ keptRatio: 0, sizeRatio: 2, isElsewhere: true })]), '/list'),
    fails('a placeholder image', compared([page({ keptRatio: undefined, sizeRatio: 3 })]), 'is another file'),
    fails(
      'a read that lacks its key',
      compared([{ name: 'read', reading: { ...working, isRejected: true } }], [store('cache'), store('redis')]),
      'the request "read", which lacks the expected content. It may need redis,',
    ),
    fails(
      'of two lost services, the app used one',
      withEvidence(compared([noAnswer], [{ ...mail, service: 'spare', holder: 'spare' }, mail]), { traffic: [toMail] }),
      'may need mail, which nothing has replaced. The traffic shows that app used mail',
    ),
    fails('a lost service', compared([noAnswer], [mail]), 'may need mail, which nothing has replaced'),
    isUnknown(
      'lost files after a crawl that was cut short',
      withEvidence(good, { appState: { ...compared([], [uploads]).evidence.appState!, isCutShort: true } }),
      'answered too few requests',
    ),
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
      'such as ‹/list›, which has lost its content. A new login fails (status 500). 1 of them lacks files in app:/data/uploads. The rest may need app:/etc/app.key',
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
    warns('a store without a telling name', compared([loggedOut], [store('kv')]), "in the app's memory, or depend"),
    warns('sessions in memory', compared([loggedOut]), "in the app's memory"),
    warns(
      'sessions in a store',
      generated(compared([loggedOut], [keys, store('cache'), store('sessions')])),
      'depend on the data in sessions. To keep them, add sessions to second-region.replicate.',
    ),
    fails(
      'sessions that must be kept',
      requiringSessions(compared([loggedOut], [keys])),
      'the data in app:/etc/app.key',
    ),
  ],
  'generated-keys': [
    passes('the same keys', compared([], [{ ...keys, files: arrived }]), 'nothing to report'),
    warns('other keys', compared([], [keys]), 'The generated keys in app:/etc/app.key stayed behind'),
  ],
  'state-untested': [
    passes('a verified copy', generated(compared([], [{ ...uploads, files: arrived }]), copyingUploads), 'nothing'),
    passes('a folder that a page needs', compared([photo], [uploads]), 'nothing to report'),
    warns('a copy that did not arrive', generated(compared([], [uploads]), copyingUploads), 'app:/data/uploads'),
    warns(
      'an empty copy',
      generated(compared([], [{ ...uploads, files: { ...arrived, total: 0, arrived: 0 } }]), copyingUploads),
      'app:/data/uploads',
    ),
    warns('files that no page needs', compared([], [uploads, store('redis')]), 'app:/data/uploads or redis'),
    warns('an unlogged table', compared([], [database, carts]), 'No compared page needed db:carts'),
    warns('a page that has changed', compared([page({ keptRatio: 0.9 })], [uploads]), '‹/list› has lost a part'),
    warns('no page', compared([], [], { pages: [] }), 'No page was compared'),
  ],
}
