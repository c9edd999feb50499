import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { planFromRunOptions } from '#features/experiments/commands/plan-from-options.ts'
import { readResult, writeResult } from '#features/experiments/comparison/result.ts'
import { runbooksToRun } from '#plan/runbook/cases.ts'
import { firedrillInProcess } from '../rigs/in-process.ts'
import { listArchives, raiseVersion, unpack, upgradeAdvice } from './frozen.ts'

process.env['DB_PASSWORD'] = 'made-up-Secret3'
const topology = 'examples/apps/node-postgres/topology.yaml'

const plan = (runbook: string, options: object) =>
  planFromRunOptions([runbook], { world: 'test', out: '.', set: [], topology, ...options }, null)

for (const archive of listArchives('experiments-baseline'))
  test(`the experiment of ${archive} opens, and is a baseline of region-loss at the same rate`, async () => {
    using frozen = unpack(archive)
    const [baseline] = frozen.find('**/experiment.json') as [string]
    const { stdout, stderr } = await firedrillInProcess('report', baseline)
    assert.match(stdout, /Lose region a/, stderr)
    const { result } = await plan('region-loss', { baseline })
    assert.equal(result.series[0]!.runs[0]!.metrics['rto']!.status, 'measured')
    await assert.rejects(plan('region-loss', { baseline, rate: 30 }), /not comparable/)
    await assert.rejects(plan('region-partition', { baseline }), /not comparable/)
    raiseVersion(baseline)
    await assert.rejects(plan('region-loss', { baseline }), upgradeAdvice)
  })

test('a baseline of 3bbdf606 is refused with another time to decide, which its RTO includes', async () => {
  using frozen = unpack('3bbdf606/experiments-baseline')
  const [baseline] = frozen.find('**/experiment.json')
  await assert.rejects(plan('region-loss', { baseline, set: ['decision=8s'] }), /not comparable/)
})

test('a baseline means its own case after its runbook has gained another, and never other cases', async () => {
  using frozen = unpack('9e5f012f/experiments-baseline')
  const folder = dirname(frozen.find('**/experiment.json')[0]!)
  const loss = (id: string) => [{ hold: '2s' }, { fault: { id, kind: 'power-loss', target: 'region a', for: '5s' } }]
  const write = (name: string, steps: object): string => {
    const file = join(folder, name)
    writeFileSync(file, JSON.stringify({ title: 'Loss', load: { rate: '20/s' }, ...steps }))
    return file
  }
  const options = { topology: 'standard' }
  const before = write('before.yaml', { method: loss('outage') })
  const cases = [
    { name: 'at-rest', method: loss('idle') },
    { name: 'under-load', method: loss('outage') },
  ]
  const after = write('after.yaml', { cases })
  await writeResult(folder, (await plan(before, options)).result)
  const { trials } = await plan(after, { ...options, baseline: folder })
  assert.deepEqual(
    runbooksToRun(trials[0]!.loaded.runbook).map((runbook) => runbook.case?.name),
    ['under-load'],
  )
  await assert.rejects(plan(after, { ...options, baseline: folder, case: ['at-rest'] }), /not comparable/)

  await writeResult(folder, (await plan(after, options)).result)
  const stored = await readResult(folder)
  const outcomes = [
    { name: 'at-rest', status: 'pass', advice: [] },
    { name: 'under-load', status: 'not-selected', advice: [] },
  ]
  stored.series[0]!.runs.push({ verdict: 'pass', durationMs: 1, problems: {}, metrics: {}, cases: outcomes })
  await writeResult(folder, stored)
  assert.equal((await plan(after, { ...options, baseline: folder, case: ['at-rest'] })).trials.length, 1)
  await assert.rejects(plan(after, { ...options, baseline: folder, case: ['under-load'] }), /not comparable/)
})
