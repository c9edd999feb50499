// The commands beside an app for which firedrill can generate a second region.
import '#test/fixtures/fake-compose.ts'
import assert from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse, stringify } from 'yaml'
import { loadGameDay, parseGameDay, renderGameDay } from '#plan/game-day/game-day-runbook.ts'
import { offersFor } from '#plan/game-day/offers.ts'
import { activateSecondRegion } from '#plan/runbook/implied-settings.ts'
import { loadTopology } from '#plan/topology/topology-file.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'
import { checkout } from '#world/host/checkout.ts'

const example = join(checkout, 'examples/apps/node-postgres')

async function besideApp(line: string, settings = {}) {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-second-region-'))
  const topology = {
    compose: join(example, 'compose.yaml'),
    dependencies: { db: { url: 'postgres://notes:${DB_PASSWORD}@db/notes' } },
    workload: { write: { put: 'http://app:8080/notes/{key}' } },
  }
  await writeFile(join(folder.path, 'firedrill.yaml'), stringify({ ...topology, ...settings }))
  const previous = process.cwd()
  process.chdir(folder.path)
  return await firedrillInProcess(...line.split(' ')).finally(() => process.chdir(previous))
}

void test('"compare patterns" drills the app under its four patterns', async () => {
  const { stdout, stderr } = await besideApp('compare patterns --dry-run')
  assert.match(stdout, /^backup: .*pilot-light: .*active-passive: .*one-writer: .*in all: 4 drills/s, stderr)
})

void test('"list" shows its runbooks, and "run --all" skips those that the topology does not choose', async () => {
  assert.match((await besideApp('list')).stdout, /^ +region-loss +Lose region a$/m)
  const { stderr } = await besideApp('run --all --dry-run', { drills: { 'region-loss': { decision: '10s' } } })
  assert.match(stderr, /skipping region-partition: it generates a second region/)
  assert.doesNotMatch(stderr, /skipping region-loss:/)
})

void test('"list" and "run --all" omit the runbooks that need a standby', async () => {
  const { stdout } = await besideApp('list')
  assert.match(stdout, /^For an app.*\n +database-failover [^]*\nWith a generated.*\n +region-loss /)
  assert.match(stdout, /\nFor a database or a cluster\n +blackout .*\n +primary-restart .*\n?$/)
  const { stderr } = await besideApp('run --all --dry-run')
  assert.match(stderr, /skipping region-loss-permanent: it needs a standby/)
})

void test('"list" says why an app cannot have a second region yet', async () => {
  const { stdout, stderr } = await besideApp('list', { workload: undefined })
  assert.doesNotMatch(stdout, /region-loss/)
  assert.match(stderr, /cannot run yet: [^]*firedrill\s+record/)
})

void test('"fuzz" refuses a generated region', async () => {
  const { exitCode, stderr } = await besideApp('fuzz --dry-run', { 'second-region': { active: true } })
  assert.match(stderr, /never fails over automatically/)
  assert.equal(exitCode, 3)
})

void test('a game day offers only the moves that can work, and its runbook asks for the second region', async () => {
  const topology = await loadTopology(join(example, 'topology.yaml'))
  const settings = { topology, set: [activateSecondRegion], durationMs: 60_000 }
  const { runbook } = await loadGameDay(settings)
  const commandsOf = (subject: string) =>
    offersFor(runbook.topology, subject).flatMap(({ label, step }) => ('fault' in step ? [] : label))
  assert.deepEqual(commandsOf('region a'), ['Fail back'])
  assert.deepEqual(commandsOf('region b'), ['Switch over to here', 'Fail over to here'])
  const steps = [{ action: { kind: 'switchover', to: 'b' } }]
  assert.equal(parseGameDay(runbook, steps, settings).method[0]!.action!.kind, 'switchover')
  assert.deepEqual(parse(renderGameDay(runbook, steps)).topology, { 'second-region': { active: true } })
})
