// The reader against a real control listener.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createControlListener } from '#runtime/control-listener.ts'
import { CpuWaitRecorder } from '#runtime/cpu-wait.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { worldWithRemoteClock } from '#test/fixtures/remote-clock.ts'
import { HostClocks } from '#world/host-clocks.ts'
import { CpuWaitReader } from './cpu-wait-reader.ts'
import '#cli/stacks.ts'

void test('fetches each interval once, and catches up after a host was unreachable', async (context) => {
  context.mock.method(CpuWaitRecorder.prototype, 'since', (afterNs: bigint) => [
    { fromNs: `${afterNs}`, toNs: `${afterNs + 10n}`, waitMs: 1 },
  ])
  const server = createControlListener('token')
  const world = createFakeWorld()
  let reachable: readonly string[] = []
  const control: typeof world.gateway.control = async (host, { path, reply }) => {
    if (!reachable.includes(host)) throw new Error('unreachable')
    return reply.parse((await server.inject({ url: path, headers: { authorization: 'Bearer token' } })).json())
  }
  const reader = new CpuWaitReader({ ...world, gateway: { ...world.gateway, control } }, new HostClocks())
  for (reachable of [['gate.b', 'bridge.b'], [], ['gate.b']]) await reader.fetch(100n)
  assert.deepEqual(reader.take(), {
    'gate.b': [
      { fromNs: '100', toNs: '110', waitMs: 1 },
      { fromNs: '110', toNs: '120', waitMs: 1 },
    ],
  })
  assert.deepEqual(reader.take(), {})
})

void test("keeps each interval of a remote host once, on the hub's clock", async () => {
  const intervals = [100, 200].map((ns) => ({ fromNs: `${ns}`, toNs: `${ns + 100}`, waitMs: 1 }))
  const { world, state } = worldWithRemoteClock((_, path) =>
    intervals.filter(({ fromNs }) => Number(fromNs) >= Number(path.split('=')[1])),
  )
  const reader = new CpuWaitReader(world, new HostClocks())
  for (state.offsetNs of [-500, -650]) await reader.fetch(650n)
  assert.deepEqual(reader.take()['gate.b'], [{ fromNs: '700', toNs: '800', waitMs: 1 }])
})
