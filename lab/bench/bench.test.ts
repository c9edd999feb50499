// The parts of the benches that need no world.
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { standardLayout } from '#protocol/layout.ts'
import { goodRecord } from '#test/fixtures/histories.ts'
import { measure } from '#measure/measure.ts'
import { stillOut, withMissing } from '#test/fixtures/planted-journals.ts'
import { loadRunbook } from '#runbook/validate.ts'
import { distribution } from '#report/distribution.ts'
import { benched, figuresOf, shorten, summary } from './failover.ts'
import { lookDuring, perOrder } from './growth.ts'
import { resumeState, writeState } from './state.ts'

void test('a distribution leaves out what was not measured, and says so by n', () => {
  assert.deepEqual(distribution([3, null, 1, 2]), { n: 3, min: 1, median: 2, max: 3 })
  assert.deepEqual(distribution([4, 1]), { n: 2, min: 1, median: 2.5, max: 4 })
  assert.equal(distribution([null]), null)
})

void test('short holds keep every other step, and leave windows enough for restored', async () => {
  const { runbook } = await loadRunbook('region-loss', { set: [], canApprove: false })
  const short = shorten(runbook.method)
  assert.deepEqual(
    short.filter((step) => step.hold === undefined),
    runbook.method.filter((step) => step.hold === undefined),
  )
  const holdsMs = short.flatMap((step) => step.hold ?? [])
  assert.deepEqual(holdsMs, [5000, 7000, 7000])
})

void test('a runbook that somebody brings is benched at its own rate', async () => {
  const shipped = await loadRunbook('region-loss', { set: [], canApprove: false })
  const rates = [(await benched('region-loss')).runbook.load.rate, (await benched(shipped.file)).runbook.load.rate]
  assert.deepEqual(rates, [100, shipped.runbook.load.rate])
})

void test('what a hold expects is expected of a short one too', async () => {
  const { runbook } = await loadRunbook('control-plane-loss', { set: [], canApprove: false })
  assert.deepEqual(
    shorten(runbook.method).map((step) => step.expect),
    runbook.method.map((step) => step.expect),
  )
})

void test('a world is looked at while it is written to, and no longer, however early that ends', async () => {
  let looks = 0
  const work = Promise.withResolvers<string>()
  const look = async (): Promise<void> => {
    looks += 1
    if (looks === 3) work.resolve('done')
  }
  assert.equal(await lookDuring(work.promise, 1, look), 'done')
  assert.equal(looks, 3)
  const failed = lookDuring(Promise.reject(new Error('the drill broke')), 3_600_000, look)
  await assert.rejects(failed, /the drill broke/)
})

void test('what an order takes is what has grown since the first look, on the disks of all regions', () => {
  const first = {
    atMs: 0,
    orderCount: 10,
    redis: 1000,
    orders: 5000,
    kafka: 700,
    redisFile: 90,
    wal: 1,
    etcd: 1,
    memory: {},
  }
  const last = {
    ...first,
    orderCount: 20,
    redis: 5500,
    orders: 6000,
    kafka: 1700,
    redisFile: 190,
    wal: 9999,
    etcd: 999,
  }
  assert.deepEqual(perOrder(standardLayout, first, last), { redis: 450, disk: 3 * (100 + 100 + 10) })
})

const asked = { runs: 2, runbooks: ['a-drill'], images: ['firedrill-node:one'], topology: '' }

void test('runs of an interrupted bench survive; a finished one, or another question, begins again', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-bench-'))
  try {
    const file = join(folder, 'deep', 'state.json')
    assert.deepEqual(await resumeState(file, asked), [])
    const run = figuresOf(measure(goodRecord()), 'drills/one')
    await writeState(file, { asked, complete: false, runs: [run], figures: {} })
    assert.deepEqual(await resumeState(file, asked), [run])
    assert.deepEqual(await resumeState(file, { ...asked, runs: 3 }), [])
    await writeState(file, { asked, complete: false, runs: [run], figures: {} })
    assert.deepEqual(await resumeState(file, { ...asked, images: ['firedrill-node:two'] }), [], 'of other code')
    await writeState(file, { asked, complete: true, runs: [run, run], figures: {} })
    assert.deepEqual(await resumeState(file, asked), [])
    assert.ok((await readFile(`${file}.previous`, 'utf8')).includes('drills/one'))
  } finally {
    await rm(folder, { recursive: true })
  }
})

void test('figures are summed up by runbook, and one failed run makes the bench fail and is named', () => {
  const run = figuresOf(measure(goodRecord()), 'drills/one')
  const good = summary([run, { ...run, firstWriteMs: 2050 }], ['a-drill'])
  assert.match(good.screen, /a-drill \(2 of 2 passed\) +first write +2 +1050 ms +1550 ms +2050 ms/)
  assert.equal(good.verdict, 'pass')
  const record = goodRecord()
  const failed = figuresOf(measure({ ...record, runbook: { ...record.runbook, objectives: { rto: 1 } } }), 'drills/two')
  const mixed = summary([run, failed, { ...run, verdict: 'unknown' }], ['a-drill'])
  assert.match(mixed.screen, /^fail {2}a-drill: rto 1\.05 s, or up to 0\.15 s less \(drills\/two\)$/m)
  assert.equal(mixed.verdict, 'fail')
})

void test('what is unknown of a run is not in n, and its reason is told once', () => {
  const known = figuresOf(measure(goodRecord()), 'drills/one')
  const missing = figuresOf({ ...withMissing(), runbook: 'a-drill' }, 'drills/two')
  const out = figuresOf({ ...stillOut(), runbook: 'a-drill' }, 'drills/three')
  const { screen } = summary([known, missing, out], ['a-drill'])
  assert.match(screen, /a-drill .*\n +restored +1 +1050 ms +1050 ms +1050 ms +1 unknown, 1 still out\n/)
  assert.match(screen, /^ +lost +2 +0 +0 +0 +1 unknown$/m)
  assert.equal(
    screen.match(/unknown in 1 run: lost, split brain, failed requests: 160 operations of na are missing/g)?.length,
    1,
  )
})
