// A killed worker must not clean up. Docker resumes a paused container in order to kill it, so its processes may run for
// a moment. Here they run for as long as they like.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { countMessages } from '#chaos/proof/restarts.ts'
import { discardUnsent } from '#compose/faults/crash.ts'
import type { ComposeWorld } from '#compose/health.ts'
import type { Service } from '#schema/topology/service.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { eventually, Rig } from '#test/rigs/rig.ts'
import { podCapabilities } from '#world/docker/kernel.ts'

const serve = 'touch /received; exec /opt/firedrill/busybox nc -ll -p 6000 -e /bin/sh -c "cat >>/received"'
/** Takes a lock and waits for a reply. If the connection breaks, it releases the lock on a new one. */
const work = (store: string): string =>
  `(exec 3<>/dev/tcp/${store}/6000; echo lock >&3; cat <&3; echo unlock >/dev/tcp/${store}/6000) &>/dev/null &`

test('a worker can release its lock after a graceful stop, but not after a kill', async () => {
  await using rig = await Rig.open('killed-worker')
  const network = await rig.network()
  const pod = () =>
    rig
      .container('pod')
      .withNetwork(network.started)
      .withAddedCapabilities(...podCapabilities)
  const [store, worker] = await Promise.all([
    pod().withCommand(['sh', '-ec', serve]).run(),
    pod().withCommand(['sleep', 'infinity']).run(),
  ])
  const world = {
    pause: () => Promise.resolve(),
    exec: (_target: unknown, argv: string[]) => worker.exec(argv),
  } as unknown as ComposeWorld
  const workers = [{ site: null, service: 'worker' }] as unknown as readonly Service[]
  const received = async () => (await store.exec(['cat', '/received'])).stdout.trim().split('\n').join()
  await eventually(
    'the store to listen',
    async () => (await store.exec(['ss', '-Hltn', 'sport = :6000'])).stdout !== '',
  )

  async function interrupt(signal: 'stop' | 'kill'): Promise<void> {
    const entry = { injectedNs: signal, detail: { signal } } as unknown as LedgerEntry
    await countMessages(world, entry, workers)
    await worker.exec(['bash', '-c', work(store.address(network))])
    await eventually('the lock', async () => /(^|,)lock$/.test(await received()))
    assert.equal(await discardUnsent(world, entry, workers), 0)
  }

  await interrupt('stop')
  await eventually('the release', async () => (await received()) === 'lock,unlock')

  await interrupt('kill')
  await eventually('the worker to repeat its attempt to connect', async () =>
    (await worker.exec(['ss', '-HOtni', 'state', 'syn-sent'])).stdout.includes('backoff'),
  )
  await eventually(
    'the store to notice the kill',
    async () => (await store.exec(['ss', '-Htn', 'state', 'established'])).stdout === '',
  )
  assert.equal(await received(), 'lock,unlock,lock')
})
