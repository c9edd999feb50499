// The metrics, order and presentation of a comparison of variants.
import '#cli/stacks.ts'
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { after, test } from 'node:test'
import { measure } from '#harness/measure/measure.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'
import type { Journal } from '#protocol/journal.ts'
import { goodOperations, goodRecord, ns, t0Ms, toOperation } from '#test/fixtures/histories.ts'
import { notesOf, renderVariantsHtml, renderVariantsText } from './render.ts'
import { measureRun, schedule, type Variant, type VariantRun } from './variants.ts'

const folder = await mkdtemp(join(tmpdir(), 'variants-'))
after(() => rm(folder, { recursive: true }))
const acked = {
  ...toOperation(goodOperations()[0]!, 0),
  kind: 'write',
  outcome: 'ok',
  intendedNs: ns(0),
  doneNs: ns(900),
}
const changes = [{ doneNs: ns(70) }, { kind: 'read' }, { outcome: 'failed' }, { doneNs: ns(t0Ms + 1) }]
await writeFile(
  join(folder, 'ops.ndjson'),
  changes.map((each) => `${JSON.stringify({ ...acked, ...each })}\n`),
)

const good = measure(goodRecord())
const loaded = await loadRunbook('region-loss', { set: [], canApprove: false })
const variant = (name: string, ...runs: VariantRun[]): Variant => ({ name, loaded, runs })
const run = (change: Partial<Journal>) => measureRun(() => Promise.resolve({ journal: { ...good, ...change }, folder }))
const losing = (lostCount: number) => run({ rpo: { postgres: { lostCount, windowMs: 10 } } })
const broken = await measureRun(() => Promise.reject(new Error('db1 did not <start>')))

void test('write latency counts only writes that were acknowledged before the fault', async () => {
  assert.equal((await run({})).metrics?.writeLatencyMs.value, 70)
})

void test('several runs show the median and range, and count the runs without a value', async () => {
  const many = variant('many', await losing(2), await losing(30), await losing(4), broken)
  const text = renderVariantsText('', [many, variant('one', await losing(8)), variant('bad', broken), variant('late')])
  assert.match(text, /verdict +3 pass, 1 unknown +pass +unknown +unknown\n/)
  assert.match(text, /lost writes +4 \(2 to 30\); 1 unknown +8 +unknown +not run\n/)
  assert.match(text, /many +█{15} 4 .*\n +one +█{30} 8\n +bad +unknown\n/)
  assert.match(text, /! bad: db1 did not <start>/)
})

void test('a missing value is never shown as zero', async () => {
  const rto = { ...good.rto, restoredMs: null, stillOutMs: 9000 }
  const vague = await run({ rto, rpo: {}, unknown: { rpo: 'no final read' }, splitBrain: { count: null, ms: null } })
  const text = renderVariantsText('', [variant('x', vague)])
  assert.match(text, /RTO +not recovered.*\nlost writes +unknown\nloss window +unknown\nsplit brain +not measured/)
  assert.match(text, /! x: no final read/)
})

void test('different delays and client placement are pointed out', async () => {
  const notesWith = async (setting: string) =>
    notesOf([
      variant('x'),
      { ...variant('y'), loaded: await loadRunbook('region-loss', { set: [setting], canApprove: false }) },
    ]).join()
  assert.equal(await notesWith('topology.commit=async'), '')
  assert.match(
    await notesWith('topology.links={ a <-> b: 5ms, a <-> c: 40ms, b <-> c: 40ms }'),
    /^WAN delays differ.*y: 10 ms, 80 ms$/,
  )
  assert.match(await notesWith('load.from=[eu]'), /^Client placement differs/)
})

void test('the page links each dot to its report and escapes text', async () => {
  const html = renderVariantsHtml('<script>', [variant('<script>', broken, await losing(1))], join(tmpdir(), 'page'))
  assert.match(html, new RegExp(`<a href="../${basename(folder)}/report.html"[^>]*><circle`))
  assert.doesNotMatch(html, /<script|<start|NaN/)
})

void test('the other variants continue after one fails to start, until an interruption', async () => {
  const stop = new AbortController()
  let order = ''
  for (const { name, runs } of schedule([variant('x'), variant('y'), variant('z')], 3, stop.signal)) {
    runs.push(name === 'y' ? broken : await run({}))
    order += name
    if (order.length === 6) stop.abort()
  }
  assert.equal(order, 'xyzxzx')
})
