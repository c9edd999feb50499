import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fixesOf } from '#report/content/fixes.ts'
import { proofFacts } from '#report/content/proof.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { resultOf } from '#schema/journal/rules.ts'
import type { StateItem } from '#schema/record/app-state.ts'
import type { ComparedFolder, ComparedStore, RestEvidence } from '#schema/record/manifests.ts'
import { nothingAccepted } from '#schema/topology/accept.ts'
import { b } from '#test/fixtures/layouts.ts'
import { measure } from '#test/fixtures/measure.ts'
import { withEvidence, withTopology } from '#test/fixtures/rules/records.ts'
import { arrived, compared, copied, database, uploads } from '#test/fixtures/rules/state.ts'

const table = (name: string, count: number) =>
  ({ name, unit: 'row', before: count, after: count, gone: 0, added: 0 }) as const
const [orders, users] = [table('orders', 20_000), table('users', 3)]
const equal: ComparedStore = { tables: [orders, users], definitionCount: 9, definitions: [] }
const files: ComparedFolder = { path: '/data/uploads', total: 3, missing: 0, different: 0, added: 0, examples: {} }
const folder = copied({ ...uploads, files: arrived })

const holders = (store: Partial<ComparedStore> = {}, ofFiles: Partial<ComparedFolder> = {}) => [
  { holder: 'db', store: { ...equal, ...store } },
  { holder: 'app', folders: [{ ...files, ...ofFiles }] },
]
const withOrders = (changes: object) => holders({ tables: [{ ...orders, ...changes }, users] })
const halved = withOrders({ after: 10_000, gone: 10_000 })
const updated = withOrders({ gone: 1, added: 1 })
const withoutProcedure = holders({
  definitions: [{ label: 'procedure delete_note', name: 'delete_note', change: 'missing' }],
})

function recordAtRest(evidence: Partial<RestEvidence>, items: readonly StateItem[] = [database, folder]) {
  const atRest = { whileHeld: holders(), afterMove: holders(), staleTransfers: [], ...evidence }
  const record = compared([], items, { atRest })
  return { ...record, runbook: { ...record.runbook, case: { name: 'at-rest', isAtRest: true as const } } }
}

const examples: readonly (readonly [title: string, Partial<RestEvidence>, verdict: string, evidence: string])[] = [
  ['equal data', {}, 'pass', '20,003 rows in 2 tables, and 9 definitions, are equal'],
  ['half of a table', { afterMove: halved }, 'fail', 'orders lacks 10,000 of 20,000 rows'],
  ['a changed row', { afterMove: updated }, 'fail', '1 of 20,000 rows in orders differs'],
  ['a missing table', { afterMove: withOrders({ after: null, gone: 20_000 }) }, 'fail', 'the table orders is missing'],
  ['doubled rows', { afterMove: withOrders({ after: 40_000, added: 20_000 }) }, 'unknown', '40,000 rows instead of'],
  ['a missing procedure', { afterMove: withoutProcedure }, 'fail', 'the procedure delete_note is missing'],
  [
    'a restore that does nothing',
    { afterMove: holders({ tables: equal.tables.map((own) => ({ ...own, after: null, gone: own.before! })) }) },
    'fail',
    'it has none of its 20,003 rows',
  ],
  ['data that survived the loss', { beforeRestore: holders() }, 'unknown', 'still had its data before the restore'],
  ['a table that changes at rest', { whileHeld: updated, afterMove: updated }, 'unknown', 'orders kept changing'],
  [
    "a server's own job",
    { afterMove: holders({ ...updated[0]!.store, hasRunOwnJobs: true }) },
    'unknown',
    'a scheduled event of the server ran',
  ],
  [
    'a change that the app may have made',
    { afterMove: updated, hasAppRun: true },
    'unknown',
    'the app may be the cause',
  ],
  ["a command after the app's start", { aroundCommands: updated }, 'unknown', "followed the app's start"],
  [
    'a store that cannot be listed',
    { afterMove: [{ holder: 'db', storeError: 'permission denied' }, holders()[1]!] },
    'unknown',
    'permission denied',
  ],
  [
    'a replica that stays behind',
    { staleTransfers: [{ location: 'db', reason: 'it is behind' }] },
    'fail',
    'never became current',
  ],
  ['a missing file', { afterMove: holders({}, { missing: 1 }) }, 'fail', '1 of 3 files is missing'],
  [
    'a lost permission',
    { afterMove: holders({}, { notExecutable: 1 }) },
    'fail',
    '1 of 3 files is no longer executable',
  ],
  [
    'a folder with another owner',
    { unwritable: [{ holder: uploads.holder, path: uploads.path!, count: 2, example: '/data/uploads/new' }] },
    'fail',
    'may no longer write to 2 folders',
  ],
  ['a changed file', { afterMove: holders({}, { different: 2 }) }, 'fail', '2 of 3 files are different'],
  [
    'a file that both regions write',
    { afterMove: holders({}, { different: 1 }), hasMergedFiles: true },
    'pass',
    '2 of 3 files are equal',
  ],
]

for (const [title, evidence, verdict, text] of examples)
  test(`at rest, ${title} gives the verdict ${verdict}`, () => {
    const journal = measure(recordAtRest(evidence))
    assert.equal(journal.verdict, verdict, resultOf(journal, 'parts-survive').reason)
    const texts = journal.state!.rows.map((row) => row.evidence)
    assert.ok(
      texts.some((own) => own.includes(text)),
      texts.join('\n'),
    )
  })

const inBackup: StateItem = { ...uploads, transfer: { method: 'backup', intervalMs: 10_000, region: b, isOwn: true } }
const sqlite = { path: '/data/uploads/app.db', store: equal, damage: {}, hasLog: false }
const withSqlite = (changes: object) => holders({}, { databases: [{ ...sqlite, ...changes }] })
const lackedTable = { holder: 'app', path: sqlite.path, name: 'invoices', label: 'table invoices' }

const backups: typeof examples = [
  ['equal rows', {}, 'pass', '20,003 rows in 1 SQLite database'],
  ['missing rows', { afterMove: withSqlite({ store: halved[0]!.store }) }, 'fail', 'orders lacks 10,000'],
  ['damage', { afterMove: withSqlite({ damage: { after: 'page 3 is never used' } }) }, 'fail', 'is damaged after'],
  ['earlier damage', { afterMove: withSqlite({ damage: { before: 'a', after: 'a' } }) }, 'unknown', 'even before'],
  ['a copied log', { afterMove: withSqlite({ hasLog: true }) }, 'unknown', 'write-ahead log'],
  [
    'the log of a stopped app',
    { afterMove: withSqlite({ hasLog: true }), stoppedForBackup: ['app'] },
    'pass',
    'SQLite database',
  ],
  ['fewer tables than a new installation', { lackedByBackup: [lackedTable] }, 'unknown', 'table invoices'],
]

for (const [title, evidence, verdict, text] of backups)
  test(`a team's backup of SQLite with ${title} gives the verdict ${verdict}`, () => {
    const journal = measure(recordAtRest({ afterMove: withSqlite({}), ...evidence }, [inBackup]))
    assert.equal(journal.verdict, verdict)
    assert.match(journal.state!.rows[0]!.evidence, new RegExp(text))
  })

test('an accepted part has the reason that the topology states', () => {
  const accept = { ...nothingAccepted, parts: ['app:/data'], reasons: { 'app:/data': 'It is rebuilt.' } }
  const { state } = measure(withTopology(recordAtRest({}, [uploads]), { accept }))
  assert.partialDeepStrictEqual(state!.rows, [{ state: 'accepted', reason: 'It is rebuilt.' }])
})

test("an accepted trigger does not excuse its table's rows", () => {
  const label = 'trigger audit on orders'
  const definitions = [{ label, name: 'orders', change: 'changed' as const }]
  const record = recordAtRest({ afterMove: holders({ definitions }) })
  assert.match(fixesOf(measure(record))[0]!.text, /differs on purpose.*"trigger audit on orders"/)
  const accept = { ...nothingAccepted, tables: [label] }
  assert.equal(measure(withTopology(record, { accept })).verdict, 'pass')
  const damaged = recordAtRest({ afterMove: holders({ ...halved[0]!.store, definitions }) })
  assert.equal(measure(withTopology(damaged, { accept })).verdict, 'fail')
})

test('a table or a definition can be accepted, but the block offers neither after its transfer damaged it', () => {
  const record = recordAtRest({
    afterMove: holders({ ...halved[0]!.store, definitions: withoutProcedure[0]!.store!.definitions }),
  })
  assert.equal(measure(record).state!.block, '')
  const accept = { ...nothingAccepted, tables: ['ord*', 'delete_note'] }
  assert.equal(measure(withTopology(record, { accept })).verdict, 'pass')
  const unlisted = recordAtRest({ afterMove: [{ holder: 'db', storeError: 'denied' }] }, [database])
  const journal = measure(withTopology(unlisted, { accept: { ...nothingAccepted, parts: ['db'] } }))
  assert.deepEqual([journal.verdict, journal.state!.block], ['unknown', ''])
})

test('an app that does not work is shown with the difference of an accepted table', () => {
  const definitions = [{ label: 'sequence orders_id_seq', name: 'orders', change: 'behind' as const }]
  const record = recordAtRest({ afterMove: holders({ definitions }) })
  Object.assign(record.evidence.appState!.comparisons[0]!, { isServing: false })
  const journal = measure(withTopology(record, { accept: { ...nothingAccepted, tables: ['orders'] } }))
  assert.match(
    resultOf(journal, 'pages-survive').reason,
    /accepts db:orders, but the sequence orders_id_seq would repeat/,
  )
})

test('an interrupted drill offers to accept nothing', () => {
  const record = recordAtRest({ aroundCommands: updated })
  assert.match(measure(record).state!.block, /- orders$/)
  assert.equal(measure({ ...record, interruption: 'stopped by Ctrl-C' }).state!.block, '')
})

test('a case at rest without a comparison does not pass', () => {
  const record = withEvidence(recordAtRest({}), { appState: undefined })
  assert.match(resultOf(measure(record), 'parts-survive').reason, /the data was not compared/)
})

test('the inventory under load includes what the case at rest has left open', () => {
  const stateAtRest = recordAtRest({ aroundCommands: updated }).evidence.appState
  const journal = measure(withEvidence(compared([], [database]), { stateAtRest }))
  assert.equal(resultOf(journal, 'parts-survive').status, 'unknown')
  assert.match(journal.state!.block, /- orders$/)
})

function judgeSwitchover(afterMove: RestEvidence['afterMove'], items: readonly StateItem[] = [database, folder]) {
  const atRest = { whileHeld: holders(), afterMove, staleTransfers: [] }
  return measure(compared([], items, { command: 'switchover', atRest }))
}

void test('a planned switchover is judged by its manifests', () => {
  const { state, verdict } = judgeSwitchover(holders())
  assert.deepEqual([verdict, state!.hasComparedStop], ['pass', true])
  assert.equal(resultOf(judgeSwitchover(withoutProcedure), 'parts-survive').status, 'fail')
})

void test('equal manifests of a switchover do not excuse a file that the load has missed', () => {
  const lacking = copied(uploads)
  assert.equal(resultOf(judgeSwitchover(holders(), [database, lacking]), 'parts-survive').status, 'fail')
})

test('a pass names the materialized views whose rows were not compared', () => {
  const { status, reason } = resultOf(
    measure(recordAtRest({ afterMove: holders({ recomputed: ['revenue'] }) })),
    'parts-survive',
  )
  assert.equal(status, 'pass')
  assert.match(reason, /The rows of revenue were not compared/)
})

test('a PASS says that the data was compared only if a case at rest has run', () => {
  const textOf = (journal: Journal) =>
    proofFacts(journal)
      .map(({ text }) => text)
      .join(' ')
  const underLoad = measure(compared([], [database]))
  assert.match(textOf(underLoad), /Rows other than those of the load were not compared/)
  const cases = [
    { name: 'at-rest', status: 'pass', isAtRest: true, journal: measure(recordAtRest({})) },
    { name: 'under-load', status: 'pass', journal: underLoad },
  ] satisfies Journal['cases']
  const text = textOf({ ...underLoad, cases })
  assert.match(text, /The data of db and app:\/data\/uploads was compared/)
  assert.doesNotMatch(text, /not compared/)
})
