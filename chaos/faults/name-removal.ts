// The `remove-names` option of the faults that kill containers. A pod owns its service's names, so killing it too makes
// Docker's DNS forward lookups upstream, as under Compose. The heal needs no change: starting a service starts its pod.
import { z } from 'zod'
import { combineStatuses, containerFaultStatus } from '#schema/faults/fault-status.ts'
import { includesTarget, type Service } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { listServices } from '#world/registry.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { type Fault, FaultUnproven } from '../fault.ts'
import { isInForce, killedInPods } from '../proof/containers.ts'
import { namespaceOwner } from '../proof/targets.ts'

const key = 'remove-names'
const description = "Also remove the services' DNS names and addresses, as Compose does. Only for compose stacks."
/** The exit code of getent(1) for an unknown name. */
const notFound = 2

export const removesNames = ({ detail }: LedgerEntry): boolean => detail[key] === true

/** Looks up the names from a load client, which is on every network. */
export function lookUp(world: ContainerWorld, names: readonly string[]) {
  const client = listServices(world.topology).find(({ kind }) => kind === 'client')!
  return world.exec(namespaceOwner(client), ['getent', 'hosts', ...names])
}

export function withNameRemoval(fault: Fault): Fault {
  const removed = (topology: Topology, entry: LedgerEntry): readonly Service[] =>
    removesNames(entry) ? killedInPods(fault, topology, entry.target) : []
  return {
    ...fault,
    options: { ...fault.options, [key]: z.boolean().optional().meta({ description }) },
    validate(topology, spec) {
      const errors = fault.validate?.(topology, spec) ?? []
      if (spec[key] !== true) return errors
      const killed = killedInPods(fault, topology, spec.target)
      if (killed.length === 0) return [{ key, expected: 'expected services of a compose stack', found: spec.target }]
      const survivors = listServices(topology).filter((service) => service.pod && !includesTarget(killed, service))
      const tenant = survivors.find((service) => includesTarget(killed.map(namespaceOwner), namespaceOwner(service)))
      if (tenant === undefined) return errors
      const expected = 'expected a target with all the services that share its network namespace'
      return [{ key, expected, found: `one without ${tenant.service}` }]
    },
    generate(random, topology) {
      const generated = fault.generate!(random, topology)
      if (generated === null) return null
      if (killedInPods(fault, topology, generated.spec.target).length === 0 || random.withProbability(0.75))
        return generated
      return { ...generated, spec: { ...generated.spec, [key]: true } }
    },
    survey: async (world, spec) => ({ ...(await fault.survey?.(world, spec)), [key]: spec[key] }),
    async inject(world, entry) {
      const onset = await fault.inject(world, entry)
      for (const service of removed(world.topology, entry))
        if (await isInForce(world, entry)) await world.kill([namespaceOwner(service)])
      return onset
    },
    async prove(world, entry) {
      const proof = await fault.prove(world, entry)
      if (!removesNames(entry)) return proof
      const names = removed(world.topology, entry).map(({ hostname }) => hostname)
      const { exitCode, stdout } = await lookUp(world, names)
      if (exitCode === notFound && stdout === '') return `${proof}; lookups of ${names.join(', ')} fail`
      throw new FaultUnproven(`could not remove the names of ${entry.target}: a lookup returned "${stdout.trim()}"`)
    },
    endedIn: (topology, entry, snapshot) =>
      combineStatuses([
        fault.endedIn!(topology, entry, snapshot),
        containerFaultStatus(removed(topology, entry).map(namespaceOwner), 'dead', snapshot),
      ]),
  }
}
