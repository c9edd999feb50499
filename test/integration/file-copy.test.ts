// The containers that copy an app's files to its second region.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually, Rig } from '#test/rigs/rig.ts'

void test('the standby gets only whole snapshots, and a failover stops a copy that does not exit on SIGTERM', async () => {
  await using rig = await Rig.open('copy')
  const network = await rig.network()
  const [first, second] = [`${network.net}.1`, `${network.net}.2`]
  const start = (address: string, peer: string) =>
    rig
      .container('copy')
      .withAddress(network, address)
      .withEnvironment({ PEER: peer, PATHS: '/srv\n/opt/app.db', SKIPPED: '/srv/index\n/srv/a[1].db' })
      .run()
  const [primary, standby] = [await start(first, second), await start(second, first)]
  async function run(container: typeof primary, script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await container.exec(['bash', '-ec', script])
    assert.equal(exitCode, 0, stderr)
    return stdout
  }
  const succeeds = async (script: string) => (await standby.exec(['bash', '-c', script])).exitCode === 0
  const listFiles = () => run(standby, 'find /srv /opt -type f | sort | xargs grep -H ""')

  await run(primary, 'cd /srv; mkdir index; echo 1 | tee index/LOCK "a[1].db"{,-wal} a1.db gone /opt/app.db{,-wal}')
  await run(primary, 'firedrill-copy stage; firedrill-copy seal; echo later >/srv/a1.db')
  await eventually('the first copy', () => succeeds('firedrill-copy follow'))
  assert.equal(await listFiles(), '/opt/app.db:1\n/opt/app.db-wal:1\n/srv/a1.db:1\n/srv/gone:1\n')

  // A write through a mapping changes neither the size nor the time.
  const writeSilently = 'touch -r /opt/app.db /tmp/time; echo 2 >/opt/app.db; touch -r /tmp/time /opt/app.db'
  await run(primary, `firedrill-copy stage; ${writeSilently}; rm /srv/gone /opt/app.db-wal; firedrill-copy seal`)
  await run(standby, 'firedrill-copy refresh')
  const published = '/opt/app.db:2\n/srv/a1.db:later\n'
  assert.equal(await listFiles(), published)

  // If a partition begins just as a copy ends, rsync handles SIGTERM by waiting for its peer. That moment is too short
  // to hit, but a stopped process does not exit either.
  await run(primary, 'echo 3 >/srv/a1.db; firedrill-copy seal')
  await primary.pause()
  const hanging = succeeds('firedrill-copy refresh')
  await eventually('a copy to hang', () => succeeds('kill -STOP "$(</run/firedrill-copy/pid)"'))
  await run(standby, 'timeout 30 firedrill-copy unfollow')
  assert.equal(await hanging, false)
  assert.equal(await run(standby, 'firedrill-copy status'), 'stopped\n')
  assert.equal(await succeeds('firedrill-copy refresh'), false)
  assert.equal(await listFiles(), published)
})
