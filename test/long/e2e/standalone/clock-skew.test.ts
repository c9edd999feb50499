// Clock skew in a compose stack, for each kind of program.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { regionAt } from '#schema/topology/layout.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { openWorld } from '#test/rigs/open-world.ts'
import { eventually } from '#test/rigs/rig.ts'
import { tryFault } from '#test/rigs/try-fault.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const name = testWorldName('clocks')
after(() => firedrill('down', '--world', name))
const started = await firedrill('up', '--world', name, '--topology', 'test/fixtures/clocks/topology.yaml')
assert.equal(started.exitCode, 0, started.stderr)
const world = await openWorld(name)
after(() => world[Symbol.asyncDispose]())
const site = regionAt(world.topology.regions, 0)

const skew = (service: string, by: string) => ({ kind: 'clock-skew', options: { target: `${service}.${site}`, by } })
const hoursAhead = (unixSeconds: number): number => Math.round((unixSeconds - Date.now() / 1000) / 3600)

async function waitForTick(service: string, hours: number): Promise<void> {
  await eventually(`a full wait at ${hours} h`, async () => {
    const [unixSeconds = 0, waitedMs = 0] = (await world.logs({ site, service }, 1)).split(' ').map(Number)
    return hoursAhead(unixSeconds) === hours && waitedMs > 190
  })
}

for (const service of ['glibc', 'musl'])
  void test(`a ${service} program is skewed, even after a restart, and its timed waits still work`, async (context) => {
    await tryFault(world, skew(service, '+2h'), context, () => waitForTick(service, 2))
    await tryFault(world, skew(service, '-2h'), context, async () => {
      await world.kill([{ site, service }])
      await world.start([{ site, service }])
      await waitForTick(service, -2)
    })
    await waitForTick(service, 0)
  })

void test('a dynamically linked Go server reports the skewed time', async (context) => {
  await tryFault(world, skew('go', '+2h'), context, async () => {
    const request = String.raw`exec 3<>/dev/tcp/127.0.0.1/2379; printf 'GET /version HTTP/1.0\r\n\r\n' >&3; cat <&3`
    const { stdout } = await world.exec({ site, service: 'go' }, ['bash', '-c', request])
    assert.equal(hoursAhead(Date.parse(/Date: (.*)/.exec(stdout)?.[1] ?? '') / 1000), 2)
  })
})

void test('a static server is reported as unaffected, although its helper is skewed', async (context) => {
  await assert.rejects(
    tryFault(world, skew('static', '+2h'), context),
    /no effect on static\.east: static did not load/,
  )
})

void test('a master process does not prove the skew of its worker in a chroot', async (context) => {
  await assert.rejects(tryFault(world, skew('jailed', '+2h'), context), /on jailed\.east: glibc runs in a chroot/)
})
