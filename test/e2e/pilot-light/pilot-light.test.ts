// Pilot light: the home region is lost while the provisioner is down. This world also covers the `app` setting.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { journal as journalShape } from '#protocol/journal.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { docker, sharedWorldName as world } from '#test/rigs/take-world.ts'
import { assertRto, partitionAt } from '#test/rigs/short-drill.ts'
import { removeWorld } from '#world/down.ts'

const app = `${world}-app`
const downMs = 5000
const holds = Object.entries({ 0: 4000, 4: downMs, 7: 5000, 11: 3000 }).map(([at, ms]) => `method[${at}].hold=${ms}ms`)
const settings = [
  ...holds,
  partitionAt(2),
  `topology.app=${app}`,
  'load.rate=20/s',
  'steady-state-hypothesis.p99=<= 2s',
].flatMap((each) => ['--set', each])

// The example shop as a custom image needs no build. The long suite tests an app in another language (two-regions.test.ts).
before(async () => {
  const container = await docker.createContainer({ Image: 'firedrill-node', Cmd: ['node', 'services/shop/main.ts'] })
  await container.commit({ repo: app })
  await container.remove()
})
after(async () => {
  // Docker cannot remove an image while a container uses it.
  await removeWorld(docker, world)
  await docker.getImage(app).remove()
})

void test('writes resume only after the provisioner recovers, no data is lost, and the standbys become dormant again', async () => {
  const argv = ['run', 'provisioner-down', '--pattern', 'pilot-light', '--world', world, '--seed', '1', '--json']
  const { stdout, stderr } = await firedrill(...argv, ...settings)
  assert.notEqual(stdout, '', stderr)
  const { rto, rpo, splitBrain, faults, checks, interruption, drill } = journalShape.parse(JSON.parse(stdout))
  assert.equal(interruption, null)
  assert.ok((rto.firstWriteMs ?? 0) > downMs, `${drill}: first write after ${rto.firstWriteMs} ms`)
  assertRto({ rto, drill }, downMs + 55_000)
  const lost = [rpo['postgres']?.lostCount, rpo['kafka']?.lostCount, rpo['redis']?.lostCount]
  assert.deepEqual([lost, splitBrain.count], [[0, 0, 0], 0], drill)
  assert.deepEqual(
    faults.filter(({ outside }) => outside),
    [],
  )
  assert.equal(checks.find(({ name }) => name.includes('fresh'))?.status, 'pass', drill)
})

void test('heal and up do not start dormant containers', async () => {
  const healed = await firedrill('heal', '--world', world)
  assert.match(healed.stdout, /has no active faults or load/, healed.stderr)
  const up = await firedrill('up', '--pattern', 'pilot-light', '--set', `app=${app}`, '--world', world)
  assert.match(up.stderr, /is already running/)
  const { stdout } = await firedrill('status', '--world', world)
  assert.equal(stdout.match(/\(dormant\)/g)?.length, 10, stdout)
})
