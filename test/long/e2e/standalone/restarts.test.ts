// The faults that restart a user's services, with restart policies, shared namespaces and a drill that dies.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { after, before, test } from 'node:test'
import { parseFault } from '#chaos/fault-schema.ts'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { faultOf } from '#chaos/library.ts'
import { nominalTarget } from '#plan/runbook/role-targets.ts'
import { manualDrill } from '#schema/world/wan.ts'
import { cliEntryPoint, firedrill } from '#test/rigs/firedrill.ts'
import { docker } from '#test/rigs/take-world.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { pollFor, withTimeout } from '#util/wait.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'

const name = testWorldName('restarts')
const options = ['--world', name, '--topology', 'test/fixtures/restarts/topology.yaml', '--no-dashboard']
let world: DockerWorld

const container = (service: string) => ({ site: world.topology.home, service })

async function isListening(host: string): Promise<boolean> {
  return (await world.exec(container('pod-client'), ['bash', '-c', `: </dev/tcp/${host}/8080`])).exitCode === 0
}

async function injectAndHeal(fault: object) {
  const { entry } = await injectFault(
    world,
    manualDrill,
    nominalTarget(world.topology, parseFault({ id: 'x', for: '5m', ...fault })),
  )
  await proveFault(world, entry)
  const evidence = await faultOf(world.topology, entry.kind).observe!(world, entry, 'ending')
  await healFault(world, entry)
  return evidence
}

before(async () => {
  const { exitCode, stderr } = await firedrill('up', ...options)
  assert.equal(exitCode, 0, stderr)
  world = await openWorldOn(docker, name)
})
after(async () => {
  await world?.[Symbol.asyncDispose]()
  await firedrill('down', '--world', name)
})

for (const [situation, caller, outcome] of [
  ['a restart policy does not hide an exit', 'exits', 'exited'],
  ['a caller that retries has waited', 'waits', 'waited'],
  ["the other containers of the caller's namespace restart too", 'owner', 'waited'],
] as const)
  void test(situation, async () => {
    const fault = { kind: 'late-dependency', target: `${caller} -> store` }
    const { startup, matchedPackets } = await injectAndHeal(fault)
    assert.equal(startup, outcome)
    assert.ok(matchedPackets! > 0)
    assert.ok(await isListening(caller))
  })

void test('the proof of a refusal does not count as traffic', async () => {
  assert.equal((await injectAndHeal({ kind: 'late-dependency', target: 'web-1 -> store' })).matchedPackets, 0)
})

for (const caseName of ['startup', 'rolling'])
  void test(`${caseName}: if the drill dies while a service is stopping, the watchdog starts it again`, async (context) => {
    const formerMs = await world.runningSinceMs(container('stubborn'))
    const stopping = Promise.withResolvers<void>()
    const events = await world.events(null, ({ service, action }) => {
      if (service === 'stubborn' && action === 'kill') stopping.resolve()
    })
    context.after(() => events.close())
    const argv = [cliEntryPoint, 'run', 'test/fixtures/restarts/restart.yaml', '--case', caseName, ...options]
    const drill = spawn(process.execPath, argv, { stdio: 'ignore' })
    await withTimeout(stopping.promise, 120_000, 'the stop did not begin').finally(() => drill.kill('SIGKILL'))

    assert.ok(await pollFor(async () => (await world.wan.readLedger()).length === 0, 120_000))
    assert.ok((await world.runningSinceMs(container('stubborn')))! > formerMs!)
    assert.ok(await pollFor(() => isListening('stubborn'), 30_000))
    for (const pod of ['pod-stubborn', 'pod-store'])
      assert.doesNotMatch((await world.exec(container(pod), ['nft', 'list', 'tables'])).stdout, /fault_|failover/)
  })

void test('a rollout ends at a replica that cannot start', async () => {
  const sinceMs = await world.runningSinceMs(container('web-2'))
  await world.writeFile(container('web-1'), '/tmp/stale.pid', '1')
  const { restarts } = await injectAndHeal({ kind: 'rolling-restart', target: 'web-1, web-2' })
  assert.partialDeepStrictEqual(restarts, [{ service: 'web-1', wasKilled: false, isReady: false }])
  assert.equal(await world.runningSinceMs(container('web-2')), sinceMs)
})
