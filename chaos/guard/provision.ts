// The guard carries out the provisioner's orders, since no container may reach Docker (docs/decisions/014).
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import { patterns } from '#protocol/patterns/patterns.ts'
import { nextOrderReply, type ProvisionOrder } from '#protocol/provisioner.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { dormantIn, halvedIn, hasStandbySize, smallIn } from '#world/view/sizes.ts'
import { readLedger } from '#world/view/wan-calls.ts'
import { holdOn, type Verb } from '../held.ts'
import { heldByOthers } from '../holds.ts'
import { factsOf } from '../proof/containers.ts'
import { nameOf } from '../proof/targets.ts'
import type { GuardPorts } from './guard.ts'

const writePath: ReadonlySet<Target['service']> = new Set(['postgres', 'gate', 'app'])
const timeoutMs = 3000
const againAfterMs = 1000
const lookWhileDrainingMs = 100

/** Asked right before each step: a fault may begin while an order is carried out. */
async function isFree(world: RunningWorld, target: Target, ...verbs: readonly Verb[]): Promise<boolean> {
  const held = heldByOthers(world.topology, await readLedger(world), null)
  return verbs.every((verb) => !held.has(holdOn(verb)(target)))
}

/**
 * Idempotent. What a fault holds is left alone: its heal starts what is to run by then. One container after another, since Docker 20.10
 * can deadlock when several of a network end at once.
 * @param isWanted asked before each container is stopped, and while a gate drains: a failover must not wait behind a scale-down
 * @returns whether it is done
 * @throws Error if Docker or the WAN does not answer
 */
export async function carryOutOrder(
  world: RunningWorld,
  { region, size, drainMs = 0 }: Pick<ProvisionOrder, 'region' | 'size' | 'drainMs'>,
  isWanted: () => Promise<boolean>,
): Promise<boolean> {
  const { topology } = world
  for (const { processors, ...target } of smallIn(topology, [region]))
    if (await isFree(world, target, 'cpu'))
      await world.limit(target, { processors: size === 'full' ? null : processors })
  for (const { fullBytes, ...target } of halvedIn(topology, [region]))
    if (await isFree(world, target, 'memory'))
      await world.limit(target, { memoryBytes: size === 'full' ? fullBytes : fullBytes / 2 })
  const dormant = dormantIn(topology, [region])
  if (size === 'full') {
    await startDormant(world, dormant)
    return true
  }
  const isLater = ({ service }: Target): number => Number(service !== 'gate')
  for (const target of dormant.toSorted((left, right) => isLater(left) - isLater(right))) {
    if (!(await factsOf(world, [target])).some(({ state }) => state === 'running')) continue
    const waitsMs = target.service === 'gate' ? drainMs : 0
    if (waitsMs > 0) await tellToLeave(world, target, waitsMs + timeoutMs)
    if (!(await staysSo(isWanted, waitsMs))) return false
    if (await isFree(world, target, 'dead', 'paused')) await putToRest(world, target)
  }
  return true
}

/** A failover waits for the write path only. The other containers start afterwards, on spare CPU time. */
async function startDormant(world: RunningWorld, dormant: readonly Target[]): Promise<void> {
  for (const priority of ['normal', 'spare'] as const) {
    const group = dormant.filter(({ service }) => writePath.has(service) === (priority === 'normal'))
    const free = await Promise.all(group.map((target) => isFree(world, target, 'dead', 'paused')))
    await world.start(
      group.filter((_, index) => free[index]),
      priority,
    )
  }
}

/** Nothing can be done in a container that is stopped: its processes are frozen, its disk is emptied, and then they are killed. */
async function putToRest(world: RunningWorld, target: Target): Promise<void> {
  const { emptied = [] } = patterns[world.topology.pattern].standby ?? {}
  if (!emptied.some((host) => host === target.service)) return world.stop([target])
  // What a rewind has thrown away is for people, and in no backup.
  const remove = `find /var/lib/firedrill/${target.service} -mindepth 1 -maxdepth 1 ! -name exports -exec rm -rf {} +`
  await world.exec(target, ['sh', '-c', `kill -STOP -1; ${remove}; kill -KILL -1`])
  await world.kill([target])
}

/** A gate that does not answer is ready for nothing anyway. */
async function tellToLeave({ gateway }: RunningWorld, gate: Target, forMs: number): Promise<void> {
  const call = { method: 'POST', path: '/leave', body: { forMs }, reply: z.unknown(), timeoutMs: 1000 } as const
  await gateway.control(nameOf(gate), call).catch(() => {})
}

async function staysSo(isSo: () => Promise<boolean>, forMs: number): Promise<boolean> {
  const untilMs = performance.now() + forMs
  while (await isSo()) {
    if (performance.now() >= untilMs) return true
    await sleep(lookWhileDrainingMs)
  }
  return false
}

/** For as long as the guard lives; it ends at once in a world whose pattern has one size. An order that fails is tried again. */
export async function serveProvisioner(open: GuardPorts['open'], say: (line: string) => void): Promise<void> {
  let told = ''
  for (;;) {
    try {
      const opened = await open()
      if (typeof opened !== 'string') {
        await using world = opened
        if (!hasStandbySize(world.topology)) return
        await takeOrders(world, say)
      }
    } catch (error) {
      if (messageOf(error) !== told) say(`the provisioner's orders wait: ${messageOf(error)}`)
      told = messageOf(error)
    }
    await sleep(againAfterMs)
  }
}

async function takeOrders(world: RunningWorld, say: (line: string) => void): Promise<never> {
  const { gateway } = world
  const next = async (): Promise<ProvisionOrder | null> =>
    (await gateway.wan({ method: 'GET', path: '/provisioner/next', reply: nextOrderReply, timeoutMs })).order
  for (;;) {
    const order = await next()
    if (order === null || !(await carryOutOrder(world, order, async () => (await next())?.id === order.id))) continue
    await gateway.wan({ method: 'POST', path: `/provisioner/done/${order.id}`, reply: z.unknown(), timeoutMs })
    say(`region ${order.region} has its ${order.size} size, as ordered in epoch ${order.epoch}`)
  }
}
