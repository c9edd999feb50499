// Tests what database-failover reads from a world.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runPreflight } from '#run/reset/preflight.ts'
import { stackOf } from '#extensions/registry.ts'
import { loadRunbook } from '#plan/runbook/validate.ts'
import { readAppSockets } from './control.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { withWrites } from '#test/fixtures/app-failover-model.ts'

test("a driver command's connections count, but not those of the load client beside it", async () => {
  const world = createFakeWorld({ ...(withWrites.topology as ComposeTopology), driver: 'command' })
  const outputs: Record<string, string> = {
    'pod-client.local': 'ESTAB 0 9 client:4001 db:5432 ino:71\nESTAB 0 9 client:4002 db:5432 ino:712',
    'driver.local': '3 -> socket:[712]',
  }
  world.onExec = (container) => outputs[container] ?? ''
  assert.deepEqual(
    (await readAppSockets(world, world.topology.dependencies![0]!)).map(({ inode }) => inode),
    ['712'],
  )
  outputs['driver.local'] += '\nls: /proc/9/fd/3: cannot read link: Permission denied'
  await assert.rejects(
    readAppSockets(world, world.topology.dependencies![0]!),
    /cannot list the sockets of driver\.local/,
  )
})

test('a drill with the read-only mode does not start without a superuser', async (context) => {
  const world = createFakeWorld(withWrites.topology as ComposeTopology)
  context.mock.method(stackOf(world.topology), 'problems', async () => [])
  world.responses.set('client.local', [
    { running: false, planned: 0, inFlight: 0, done: 0 },
    { problem: 'permission denied', account: 'shop' },
  ])
  const loaded = await loadRunbook('database-failover', withWrites)
  await assert.rejects(
    runPreflight(world, loaded, () => {}, context.signal),
    /account shop .permission denied.*Name a superuser/,
  )
})
