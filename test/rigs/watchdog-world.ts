// A minimal world of a WAN and two hosts, and fake drills, for the tests of the watchdog.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { after, afterEach, before } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { checkout } from '#world/host/checkout.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { readLocks } from '#world/locks/lock-state.ts'
import { eventually } from '#test/rigs/rig.ts'
import { WanWorld } from '#test/rigs/wan-world.ts'

export const docker = dockerOf(loadHostConfig())

/** Script of a fake drill that locks the world, injects a fault and waits. */
const drill = (world: string, fault: object): string => `
import '#cli/register.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { injectFault } from '#chaos/inject.ts'
import { openWorld } from '#test/rigs/open-world.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
const world = await openWorld('${world}')
await lockWorld({ docker: world.docker, world: '${world}', doing: 'run a-drill', purpose: 'drill', say: () => {} })
await injectFault(world, 'a-drill', parseFault(${JSON.stringify({ id: 'struck', ...fault })}))
console.log('injected')
setInterval(() => {}, 1000)
`
const drills: ChildProcess[] = []

export async function startDrill(world: string, fault: object): Promise<ChildProcess> {
  const child = spawn(process.execPath, ['--input-type=module', '-e', drill(world, fault)], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  drills.push(child)
  const began = once(createInterface({ input: child.stdout }), 'line')
  const ended = once(child, 'exit').then(() => {
    throw new Error('the drill exited before injecting its fault; see its output above')
  })
  await Promise.race([began, ended])
  ended.catch(() => {})
  return child
}

let small: WanWorld
/** The name of the current world. */
export let name: string
export const at = (): readonly string[] => ['--world', name]
export const watchdogPid = async (): Promise<number | null> => {
  await using world = await openWorldOn(docker, name)
  const { state, holder } = (await readLocks(world)).watchdog
  return state === 'held' ? holder.pid : null
}
export const stateOf = async (service: string): Promise<string | undefined> => {
  await using world = await openWorldOn(docker, name)
  return (await world.containers()).find((container) => container.service === service)?.state
}
export const ledger = async (): Promise<readonly string[]> => {
  await using world = await openWorldOn(docker, name)
  return (await world.wan.readLedger()).map((entry) => entry.id)
}
export const ledgerIsEmpty = () => eventually('an empty ledger', async () => (await ledger()).length === 0)

export async function replaceWorld(): Promise<WanWorld> {
  await small[Symbol.asyncDispose]()
  small = await WanWorld.start([])
  name = small.name
  return small
}

export function setUpWatchdogWorld(): void {
  before(async () => {
    small = await WanWorld.start(['app.b', 'controller.b'])
    name = small.name
  })
  // A drill left over from a failed test would keep the world locked.
  afterEach(() => {
    for (const drill of drills.splice(0)) drill.kill('SIGKILL')
  })
  after(() => small[Symbol.asyncDispose]())
}
