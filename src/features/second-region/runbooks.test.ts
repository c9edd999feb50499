// The commands beside an app for which firedrill can generate a second region.
import '#test/fixtures/fake-compose.ts'
import assert from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { stringify } from 'yaml'
import { nextStepHint } from '#cli/next-step.ts'
import { loadDefinition } from '#compose/load/definition.ts'
import { fitLoad } from '#plan/load/fit-load.ts'
import { loadRunbook } from '#plan/runbook/validate.ts'
import { loadTopology } from '#plan/topology/topology-file.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'
import { checkout, firedrill } from '#world/host/checkout.ts'

const example = join(checkout, 'examples/apps/node-postgres')

async function inApp<Result>(settings: object, work: () => Promise<Result>): Promise<Result> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-second-region-'))
  const topology = {
    compose: join(example, 'compose.yaml'),
    dependencies: { db: { url: 'postgres://notes:${DB_PASSWORD}@db/notes' } },
    workload: { write: { put: 'http://app:8080/notes/{key}' } },
  }
  await writeFile(join(folder.path, 'firedrill.yaml'), stringify({ ...topology, ...settings }))
  const previous = process.cwd()
  process.chdir(folder.path)
  return await work().finally(() => process.chdir(previous))
}

const besideApp = (line: string, settings = {}) => inApp(settings, () => firedrillInProcess(...line.split(' ')))

void test('"list" shows its runbooks, and "run --all" skips those that the topology does not choose', async () => {
  assert.match((await besideApp('list')).stdout, /^ +region-loss +Lose region a$/m)
  const { stderr } = await besideApp('run --all --dry-run', { drills: { 'region-loss': { decision: '10s' } } })
  assert.match(stderr, /skipping region-partition: it generates a second region/)
  assert.doesNotMatch(stderr, /skipping region-loss:/)
})

void test('"list" says why an app cannot have a second region yet', async () => {
  const { stdout, stderr } = await besideApp('list', { workload: { check: { get: 'https://app:8443/' } } })
  assert.doesNotMatch(stdout, /region-loss/)
  assert.match(stderr, /cannot run yet: [^]*the same http:\/\/ host/)
})

const attachments = { compose: join(checkout, 'examples/apps/attachments/compose.yaml') }
const inRegion = (settings: object) => ({ 'second-region': settings })
const mistakes: readonly (readonly [line: string, settings: object, message: RegExp])[] = [
  ['validate', inRegion({ copy: ['ap:/tmp'] }), /copy\[0\]: ap is not a service .*did you mean "app"/],
  ['validate', inRegion({ replicate: ['redis'] }), /replicate\[0\]: there is no service redis/],
  ['validate', { accept: { parts: ['redis'] } }, /accept.parts\[0\]: there is no service redis/],
  ['validate', inRegion({ delay: 'far' }), /delay: expected .*, found "far"/],
  ['validate', inRegion({ delay: 40 }), /delay: expected a duration such as .*, found "40"/],
  ['validate', inRegion({ interval: '1h' }), /interval: .* To rehearse a less frequent backup, remove this key/],
  ['validate', inRegion({ copy: [{ app: '/tmp' }] }), /such as app:.*remove the space/],
  ['validate', inRegion({ copy: 'app:/tmp' }), /expected a list, found "app:.tmp" .*in brackets/],
  ['validate', inRegion(['app:/tmp']), /expected a mapping such as \{ pattern: … \}/],
  ['validate', { ...attachments, ...inRegion({ copy: ['app:/static/css'] }) }, /app mounts .static read-only/],
  ['validate', { setup: ['login hunter2'] }, /such as \{ in: app, command: .*, found text$/m],
  ['validate', { workload: { write: { put: 'http://app/${key}' } } }, /For the placeholder, write \{key\}/],
  ['validate', { drills: { 'region-loss': { decision: '5m' } } }, /drills.region-loss.decision: the outage includes/],
  ['run region-loss --dry-run --set decision=5m', {}, /--set decision=5m: the outage includes .* raise objectives.rto/],
  ['run region-loss --dry-run --set objectives.rto=4s', {}, /--set objectives.rto=4s: .*the outage includes/],
  ['run region-loss --dry-run --set decision=60', {}, /--set decision=60: expected a duration such as/],
  ['run region-loss --dry-run --set second-region.pattern=backup', {}, /--set topology.second-region.pattern=/],
]
for (const [line, settings, message] of mistakes)
  void test(`"${line}" explains ${message.source}`, async () => {
    const dependencies = { db: { url: 'postgres://notes:not-a-real-secret@db/notes' } }
    const { exitCode, stderr } = await besideApp(line, { dependencies, ...settings })
    assert.match(stderr, message)
    assert.equal(exitCode, 3)
  })

void test('"list" offers a single database the runbooks that need no standby', async () => {
  const workload = 'postgres://notes:${DB_PASSWORD}@db/notes'
  const { stdout, stderr } = await besideApp('list', { dependencies: undefined, members: ['db'], workload })
  assert.match(stdout, /(^|\n)For a database or a cluster\n +blackout .*\n +primary-restart .*\n?$/, stderr)
})

for (const [app, settings, expected] of [
  ['with a write', {}, 'run region-loss'],
  ['without a write', { workload: undefined }, 'record'],
  ['without a database', { workload: undefined, dependencies: undefined }, 'map'],
  ['that cannot have a second region', { disks: '1GiB' }, 'list'],
] as const)
  void test(`the next step for an app ${app} is "${expected}"`, async () => {
    const hint = await inApp(settings, async () => nextStepHint((await loadDefinition('firedrill.yaml')).topology, 'w'))
    assert.equal(hint, `next: ${firedrill} ${expected} --world w`)
  })

void test('the load is lowered for a slow app, although the case at rest measures nothing', async () => {
  const topology = await loadTopology(join(checkout, 'examples/apps/attachments/topology.yaml'))
  const { runbook } = await loadRunbook('region-loss', { topology, set: [], canApprove: false })
  assert.partialDeepStrictEqual(fitLoad(runbook, { latencyMs: 50, capacity: 20 }).calibration, {
    rate: 5,
    finalRate: 5,
  })
})
