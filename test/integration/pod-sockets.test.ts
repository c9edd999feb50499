// The routine that closes connections, on this kernel and on imitations of others. The client reports what it saw.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { countClosed } from '#chaos/proof/pod-sockets.ts'
import { withoutForgedSegments, withoutSocketDestroy } from '#test/rigs/limited-kernel.ts'
import { eventually, Rig, type StartedRigContainer } from '#test/rigs/rig.ts'
import { kernelProbe, parseKernelProbe, podCapabilities } from '#world/docker/kernel.ts'

/** As in the pod of a store, one port is redirected to the other. */
const serve = `nft 'table ip store { chain ports { type nat hook prerouting priority -100; tcp dport 5000 redirect to :6000; }; }'
exec /opt/firedrill/busybox nc -ll -p 6000 -e /bin/cat`

async function shell(pod: StartedRigContainer, script: string): Promise<string> {
  const { exitCode, stdout, output } = await pod.exec(['bash', '-ec', script])
  assert.equal(exitCode, 0, output)
  return stdout
}

test('idle connections are reset without CONFIG_INET_DIAG_DESTROY too, or else counted', async () => {
  await using rig = await Rig.open('sockets')
  const network = await rig.network()
  const pod = () => rig.container('pod').withNetwork(network.started)
  const [server, client] = await Promise.all([
    pod()
      .withAddedCapabilities(...podCapabilities)
      .withCommand(['sh', '-ec', serve])
      .run(),
    pod()
      .withAddedCapabilities('NET_ADMIN')
      .withDroppedCapabilities('NET_RAW')
      .withCommand(['sleep', 'infinity'])
      .run(),
  ])
  const countOpen = async (end: StartedRigContainer) => Number(await shell(end, 'ss -Htn state established | wc -l'))
  await eventually('the server to listen', async () => (await shell(server, 'ss -Hltn sport = :6000')) !== '')

  async function connectAnd(action: string) {
    for (const port of [5000, 6000])
      await shell(client, `exec 3<>/dev/tcp/${server.address(network)}/${port}; cat <&3 &>>/errors &`)
    await eventually('both connections', async () => (await countOpen(server)) === 2)
    const count = countClosed(await shell(server, `firedrill-sockets ${action} 'sport = :6000'`))
    return { ...count, atServer: await countOpen(server), atClient: await countOpen(client) }
  }

  const allReset = { closed: 2, survivors: 0, atServer: 0, atClient: 0 }
  assert.deepEqual(await connectAnd('reset'), allReset)
  await shell(server, withoutSocketDestroy)
  assert.deepEqual(await connectAnd('reset'), allReset)
  await eventually(
    'four resets',
    async () => (await shell(client, 'cat /errors')).match(/reset by peer/g)?.length === 4,
  )
  assert.deepEqual(parseKernelProbe(await server.exec(kernelProbe)), [])
  assert.doesNotMatch(await shell(server, 'nft list tables'), /closing/)

  await shell(server, withoutForgedSegments)
  assert.deepEqual(await connectAnd('reset'), { closed: 0, survivors: 2, atServer: 0, atClient: 2 })

  // This pod has neither way to close a connection.
  await shell(client, withoutSocketDestroy)
  assert.deepEqual(countClosed(await shell(client, 'firedrill-sockets close dst 0/0')), { closed: 0, survivors: 2 })
  assert.deepEqual(parseKernelProbe(await client.exec(kernelProbe)), ['close-connections'])
})
