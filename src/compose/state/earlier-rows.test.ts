import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { TableSample } from '#schema/load/key-tables.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import { b, na } from '#test/fixtures/layouts.ts'
import type { ComposeWorld } from '../health.ts'
import { EarlierRows } from './earlier-rows.ts'
import { automaticSuccession } from './inventory.ts'

const steps = {
  fault: { fault: {} },
  failover: { action: { kind: 'failover' } },
  script: { exec: {} },
  person: { manual: 'Promote it' },
  probe: { 'wait-for': { http: {} } },
  start: { start: {} },
  recovery: { 'wait-for': { event: 'steady' } },
}

/** A step, and the table's only row after it. Nothing answers for a table that is `down`. */
type Turn = readonly [step: keyof typeof steps, row: 'old' | 'new' | 'none' | 'down']

/** @param counts what the server has written while the app was stopped */
async function isSuspectAfter(turns: readonly Turn[], counts?: Partial<TableSample>): Promise<boolean> {
  let row: Turn[1] = 'old'
  // The app keeps changing the row's other value.
  let logins = 0
  let suspects: readonly string[] = []
  async function control(_client: string, { body }: { body: { samples?: readonly TableSample[] } }) {
    assert.notEqual(row, 'down')
    suspects = body.samples?.[0]?.suspects ?? []
    const hasRow = body.samples === undefined && row !== 'none'
    return {
      samples: hasRow
        ? [{ store: 'db', table: 'users', name: 'users', ...counts, rows: { admin: `${row} ${++logins}` } }]
        : [],
    }
  }
  const succession = { ...automaticSuccession, failoverClient: b, isAppStopped: async () => counts !== undefined }
  const rows = new EarlierRows({ gateway: { control } } as unknown as ComposeWorld, succession)
  await rows.sample(na)
  await rows.sample(na)
  for (const [step, after] of [['fault', 'old'] as const, ...turns]) {
    using _watch = await rows.watch(steps[step] as SingleStep)
    await setImmediate()
    row = after
  }
  await rows.findLost(na, new AbortController().signal)
  return suspects.length > 0
}

const cases: readonly (readonly [title: string, turns: string, isSuspect: boolean])[] = [
  ['a script changes it', 'script:new start:new', true],
  ['a person changes it', 'person:new start:new', true],
  ['the last step changes it', 'script:old start:old script:new', true],
  ['a script changes it in the background', 'script:old probe:new start:new', true],
  ['a script restores it with other content', 'script:none start:none script:new recovery:new', true],
  ['the store is down after the script', 'script:down start:new recovery:new', true],
  ['the app changes it', 'script:old start:new', false],
  ['the app changes it before its health check passes', 'script:old start:old probe:new', false],
  ['the app changes it between two scripts', 'script:old start:new script:new recovery:new', false],
  ['the app changes it after a restore in two steps', 'script:none start:none script:old recovery:new', false],
]

for (const [title, turns, isSuspect] of cases)
  test(`a row is ${isSuspect ? 'a' : 'no'} suspect if ${title}`, async () =>
    assert.equal(await isSuspectAfter(turns.split(' ').map((turn) => turn.split(':') as unknown as Turn)), isSuspect))

test('a row is no suspect if the promoted server has written nothing to its table', async () => {
  const turns = [
    ['script', 'new'],
    ['start', 'new'],
  ] as const
  assert.equal(await isSuspectAfter(turns, { inserted: 0, changes: 0 }), false)
  assert.equal(await isSuspectAfter(turns, { inserted: 1, changes: 0 }), true)
  assert.equal(await isSuspectAfter(turns, { inserted: 0, changes: 1 }), true)
})

test('a row is no suspect if the app changed it just before the fault, and the replica has that change', async () => {
  const plan: readonly Turn[] = [
    ['script', 'new'],
    ['start', 'new'],
  ]
  assert.equal(await isSuspectAfter([['recovery', 'new'], ['failover', 'new'], ...plan]), false)
  assert.equal(await isSuspectAfter([['recovery', 'old'], ['failover', 'old'], ...plan]), true)
})

/**
 * Drills a server that counts no changes. The step `culprit` changes a row that the load wrote.
 * @param plan the names of the steps; those that `|` joins run in parallel
 * @returns the tables with such a change, and those that were not compared
 */
async function changeNewestRow(plan: readonly string[], culprit: string, change: Partial<TableSample>) {
  const table = { store: 'db', table: 'jobs', name: 'jobs', rows: {}, isPartial: false, createdAt: 'earlier' }
  let current: TableSample = table
  let isAppStopped = true
  const control = async (_client: string, { path }: { path: string }) => ({
    samples: path.endsWith('lost') ? [] : [current],
  })
  const succession = { ...automaticSuccession, isAppStopped: async () => isAppStopped }
  const rows = new EarlierRows({ gateway: { control } } as unknown as ComposeWorld, succession)
  await rows.sample(na)
  current = { ...table, rows: { later: 'pending' } }
  await rows.sample(na)
  async function run(name: string): Promise<void> {
    using _watch = await rows.watch(steps[name as keyof typeof steps] as SingleStep)
    if (name === culprit) current = { ...current, rows: { later: 'cancelled' }, ...change }
    if (name === 'start') isAppStopped = false
  }
  for (const parallel of ['fault', ...plan]) await Promise.all(parallel.split('|').map(run))
  const changed = await rows.findLost(na, new AbortController().signal)
  return [changed.map(({ name }) => name), rows.busyTables]
}

test('without a count of changes, the newest rows are compared around each command while the app is stopped', async () => {
  assert.deepEqual(await changeNewestRow(['script', 'person', 'start'], 'script', {}), [['jobs'], []])
  assert.deepEqual(await changeNewestRow(['script', 'person', 'start'], 'person', { rows: {} }), [['jobs'], []])
  assert.deepEqual(await changeNewestRow(['script', 'start', 'recovery'], 'start', {}), [[], []])
})

test('a parallel step does not hide the change of a command', async () => {
  for (const parallel of ['script|recovery', 'recovery|script', 'person|script'])
    assert.deepEqual(await changeNewestRow(['person', parallel, 'start'], 'script', {}), [['jobs'], []], parallel)
})

test('the newest rows are not compared if a command recreates their table, or if the app runs', async () => {
  assert.deepEqual(await changeNewestRow(['script', 'start'], 'script', { createdAt: 'now' }), [[], ['jobs']])
  assert.deepEqual(await changeNewestRow(['start', 'script', 'recovery'], 'script', {}), [[], ['jobs']])
  assert.deepEqual(await changeNewestRow(['start', 'script'], 'script', {}), [[], ['jobs']])
})

/** @param counts the server's count of changes before the load and the fault, after a script, and after the recovery */
async function countChangedRows(counts: readonly number[], gainsRows: boolean, isStopped = false) {
  let turn = 0
  async function control(_client: string, { path }: { path: string }) {
    const rows = { first: 'value', ...(turn > 0 && gainsRows && { later: 'value' }) }
    const sample = { store: 'db', table: 'notes', name: 'notes', rows, isPartial: false, changes: counts[turn] }
    return { samples: path.endsWith('lost') ? [] : [sample] }
  }
  const succession = { ...automaticSuccession, isAppStopped: async () => isStopped }
  const rows = new EarlierRows({ gateway: { control } } as unknown as ComposeWorld, succession)
  for (; turn < 2; turn++) await rows.sample(na)
  for (const step of [steps.fault, steps.script, steps.start]) {
    using _watch = await rows.watch(step as SingleStep)
    await setImmediate()
  }
  turn++
  return (await rows.findLost(na, new AbortController().signal))[0]?.changedRows
}

const counted: readonly (readonly [title: string, counts: number[], gainsRows: boolean, changedRows?: number])[] = [
  ['a script changes rows of the load', [3, 3, 20, 20], true, 20],
  ['a promoted replica has counted nothing', [3, 3, 0, 0], true],
  ['a restored server has kept its count', [3, 3, 3, 3], true],
  ['the app changes rows after the script', [3, 3, 0, 9], true],
  ['the app changed rows under the load too', [3, 8, 20, 20], true],
  ['every row is compared', [3, 3, 20, 20], false],
]

for (const [title, counts, gainsRows, changedRows] of counted)
  test(`the count of changes ${changedRows ? 'raises a' : 'raises no'} doubt if ${title}`, async () =>
    assert.equal(await countChangedRows(counts, gainsRows), changedRows))

test('every change raises a doubt while the app is stopped', async () =>
  assert.equal(await countChangedRows([3, 8, 20, 20], true, true), 20))

for (const [culprit, mayHaveChanged] of [
  ['script', undefined],
  ['start', true],
] as const)
  test(`a table that is truncated in the ${culprit} step is ${mayHaveChanged ? 'unverified' : 'lost'}`, async (context) => {
    let nowMs = 0
    context.mock.method(performance, 'now', () => (nowMs += 60_000))
    let current: TableSample['rows'] = { first: 'value' }
    const control = async () => ({ samples: [{ store: 'db', table: 'report', name: 'report', rows: current }] })
    const rows = new EarlierRows({ gateway: { control } } as unknown as ComposeWorld, automaticSuccession)
    await rows.sample(na)
    for (const step of ['fault', 'script', 'start'] as const) {
      using _watch = await rows.watch(steps[step] as SingleStep)
      await setImmediate()
      if (step === culprit) current = {}
    }
    assert.equal((await rows.findLost(na, context.signal))[0]?.mayHaveChanged, mayHaveChanged)
  })
