// The containers that copy an app's files to its second region.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually, Rig } from '#test/rigs/rig.ts'

void test('a failover stops a copy that does not exit on SIGTERM', async () => {
  await using rig = await Rig.open('copy')
  const network = await rig.network()
  const [first, second] = [`${network.net}.1`, `${network.net}.2`]
  const start = (address: string, peer: string) =>
    rig
      .container('copy')
      .withAddress(network, address)
      .withEnvironment({ PEER: peer, PATHS: '/srv', INTERVAL: '0.1', OPTIONS: '' })
      .run()
  const [primary, standby] = [await start(first, second), await start(second, first)]
  const succeeds = async (script: string) => (await standby.exec(['bash', '-c', script])).exitCode === 0
  await eventually('the first copy', () => succeeds('firedrill-copy follow'))

  // If a partition begins just as a copy ends, rsync handles SIGTERM by waiting for its peer. That moment is too short
  // to hit, but a stopped process does not exit either.
  await primary.pause()
  await eventually('a copy to hang', () => succeeds('kill -STOP "$(</run/firedrill-copy/pid)"'))
  const { exitCode, stdout } = await standby.exec(['timeout', '30', 'firedrill-copy', 'unfollow'])
  assert.equal(exitCode, 0)
  assert.match(stdout, /^\d+\n$/)
})
