// Drills an app that exits when an idle connection is closed, in pods that imitate the limits of other kernels.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { journal } from '#test/fixtures/journal-schema.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { withoutForgedSegments, withoutPacketEdits, withoutSocketDestroy } from '#test/rigs/limited-kernel.ts'
import { docker } from '#test/rigs/take-world.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { listServices } from '#world/registry.ts'

const name = testWorldName('kernels')
const options = ['--world', name, '--topology', 'examples/apps/node-postgres/topology.yaml', '--no-dashboard']

async function limitPods(script: string): Promise<void> {
  await using world = await openWorldOn(docker, name)
  for (const pod of listServices(world.topology).filter(({ kind }) => kind === 'pod')) {
    const { exitCode, stderr } = await world.exec(pod, ['sh', '-ec', script])
    assert.equal(exitCode, 0, stderr)
  }
}

async function drill(...argv: string[]) {
  const { stdout, stderr } = await firedrill(...argv, ...options, '--json')
  assert.notEqual(stdout, '', stderr)
  return journal.parse(JSON.parse(stdout))
}

before(async () => {
  const { exitCode, stderr } = await firedrill('up', ...options)
  assert.equal(exitCode, 0, stderr)
  await limitPods(`${withoutSocketDestroy}; ${withoutPacketEdits}`)
})
after(() => firedrill('down', '--world', name))

test('a case that needs to edit packets is refused if it is the only one', async () => {
  const { exitCode, stderr } = await firedrill('run', 'database-failover', '--case', 'new-address', ...options)
  assert.equal(exitCode, 3, stderr)
  assert.match(stderr, /new-address cannot be tested: Docker's kernel cannot edit DNS responses/)
})

test('without CONFIG_INET_DIAG_DESTROY, a reset still reaches idle connections', async () => {
  const { cases, faults } = await drill('run', 'database-failover', '--case', 'reset', '--case', 'new-address')
  const [reset, newAddress] = cases!.filter(({ status }) => status !== 'not-selected')
  assert.match(resultOf(reset!.journal!, 'app-recovery').reason, /exited/)
  assert.equal(faults[0]!.survivingConnections, undefined)
  assert.deepEqual([newAddress!.status, newAddress!.journal], ['unknown', undefined])
  assert.match(newAddress!.reason!, /cannot edit DNS responses/)
})

test('connections that survive a reset withhold the PASS of a map', async () => {
  await limitPods(withoutForgedSegments)
  const result = await drill('map', '--case', 'app-db-reset')
  assert.notEqual(result.verdict, 'pass')
  assert.match(resultOf(result, 'faults-active').reason, /not tested: idle connections/)
})
