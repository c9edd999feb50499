// Verifies before the first fault that each dependency answers at the port or URL that the topology states.
import type { ReadyOptions } from '#stacks/plugin.ts'
import { failoverPorts } from '#schema/faults/database-failover.ts'
import { EnvironmentError } from '#util/errors.ts'
import type { Definition } from '../definition.ts'
import { type ComposeWorld, findHealthProblems, type HealthProblem } from '../health.ts'
import { readListeningPorts } from '../ports.ts'
import { waitUntilResolved } from '../startup.ts'
import type { ManagedStore } from '../topology.ts'
import { probe } from './control.ts'

interface Problem extends HealthProblem {
  readonly target: ManagedStore
  /** The server has started, so the topology is probably wrong. */
  readonly isRunning: boolean
}

async function findProblem(world: ComposeWorld, target: ManagedStore): Promise<Problem | undefined> {
  const { service, port, product, isPrimary } = target
  const ownPorts: readonly number[] = Object.values(failoverPorts)
  const listening = await readListeningPorts(world, target)
  if (!listening.includes(port)) {
    const others = listening.filter((other) => !ownPorts.includes(other)).toSorted((left, right) => left - right)
    const isRunning = others.length > 0
    const message = isRunning
      ? `${service} listens on port ${others.join(', ')}, but not on ${port}`
      : `${service} listens neither on port ${port} nor on any other that the app could reach`
    return { target, message, isRunning, remedy: 'Bind it to 0.0.0.0, or raise "ready-within".' }
  }
  // The role probe tests the primary's URL.
  if (product === undefined || isPrimary) return undefined
  // The load client may still be starting.
  const reply = await probe(world, target, 'new').catch(() => undefined)
  if (reply === undefined) return { target, message: `${service} has not been probed`, isRunning: false }
  if (reply.state !== 'closed' && reply.state !== 'silent') return undefined
  return { target, message: `${service} does not accept this URL (${reply.error ?? 'no reply'})`, isRunning: true }
}

/** @throws EnvironmentError */
export async function waitForDependencies(
  world: ComposeWorld,
  definition: Definition,
  options: ReadyOptions,
): Promise<void> {
  const { dependencies, instances } = world.topology
  if (dependencies === undefined) return
  const started = dependencies.filter((store) => !instances.find(({ service }) => service === store.service)!.isDormant)
  // A server may open its other ports first, as RabbitMQ does.
  const graceMs = definition.settings['ready-within'] / 4
  const sinceMs = new Map<ManagedStore, number>()
  await waitUntilResolved(world, definition, options, async () => {
    const problems = (await Promise.all(started.map((store) => findProblem(world, store)))).filter((own) => !!own)
    if (problems.length === 0) return []
    const starting = (await findHealthProblems(world)).filter(({ isOfContainer }) => isOfContainer)
    for (const { target, message, isRunning } of problems) {
      if (!isRunning || starting.some((other) => other.target?.service === target.service)) continue
      sinceMs.set(target, sinceMs.get(target) ?? performance.now())
      if (performance.now() - sinceMs.get(target)! < graceMs) continue
      const advice = `${message}. Correct this entry, or raise "ready-within" if it is still starting.`
      throw new EnvironmentError(definition.file.describe({ path: ['dependencies', target.service], message: advice }))
    }
    return problems
  })
}
