// The `new-address` option of the faults that kill containers (contributing/fault-injection.md#new-addresses).
import { z } from 'zod'
import type { Service } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { type Fault, FaultImpossible, FaultUnproven } from '../fault.ts'
import { containersInState, isInForce, killedInPods } from '../proof/containers.ts'
import { namespaceOwner } from '../proof/targets.ts'
import { lookUp } from './name-removal.ts'

const key = 'new-address'
const description = 'Like `remove-names`, and the services return at other addresses, as replaced containers may.'
/** Maps each address to the one that replaces it. */
const moveDetail = z.object({ moves: z.record(z.ipv4(), z.ipv4()).default({}) })

/** @throws FaultImpossible */
async function planMoves(world: ContainerWorld, services: readonly Service[]): Promise<Record<string, string>> {
  const { alternates = {} } = await world.wan.readSharedNetwork()
  const moves: Record<string, string> = {}
  for (const service of services)
    for (const address of await world.addressesOf(namespaceOwner(service))) {
      const alternate = alternates[address]
      if (alternate === undefined)
        throw new FaultImpossible(`the subnet of ${address} has no room to move ${service.service}. Use a larger one`)
      moves[address] = alternate
    }
  return moves
}

/** @param fault must have the option `remove-names`, which stops the pods */
export function withNewAddress(fault: Fault): Fault {
  const movable = (topology: Topology, target: string): readonly Service[] =>
    killedInPods(fault, topology, target).filter(({ canMove }) => canMove)
  const moved = (topology: Topology, { detail, target }: LedgerEntry): readonly Service[] =>
    'moves' in detail ? movable(topology, target) : []
  return {
    ...fault,
    options: { ...fault.options, [key]: z.boolean().optional().meta({ description }) },
    validate(topology, spec) {
      if (spec[key] !== true) return fault.validate!(topology, spec)
      if (movable(topology, spec.target).length > 0) return fault.validate!(topology, { ...spec, 'remove-names': true })
      const expected =
        'expected a service of a compose stack on one host, other than a managed store, an entry point of steering or one with a static address'
      return [{ key, expected, found: spec.target }]
    },
    async survey(world, spec) {
      if (spec[key] !== true) return fault.survey!(world, spec)
      const moves = await planMoves(world, movable(world.topology, spec.target))
      return { ...(await fault.survey!(world, { ...spec, 'remove-names': true })), moves }
    },
    async inject(world, entry) {
      const onset = await fault.inject(world, entry)
      const { moves } = moveDetail.parse(entry.detail)
      for (const service of moved(world.topology, entry))
        if (await isInForce(world, entry)) await world.replaceAddresses(namespaceOwner(service), moves)
      return onset
    },
    async prove(world, entry) {
      const { moves } = moveDetail.parse(entry.detail)
      for (const service of moved(world.topology, entry)) {
        const kept = (await world.addressesOf(namespaceOwner(service))).find((address) => address in moves)
        if (kept !== undefined) throw new FaultUnproven(`could not move ${service.service}: it still has ${kept}`)
      }
      return fault.prove(world, entry)
    },
    async observe(world, entry, stage) {
      const evidence = (await fault.observe?.(world, entry, stage)) ?? {}
      const names = moved(world.topology, entry).map(({ service }) => service)
      if (names.length === 0) return evidence
      const from = Object.keys(moveDetail.parse(entry.detail).moves)
      return { ...evidence, moved: { services: names, from } }
    },
    async isHealed(world, entry, claimOwners) {
      let proof = await fault.isHealed(world, entry, claimOwners)
      if (proof === null) return null
      for (const service of moved(world.topology, entry)) {
        // Another fault may keep the pod stopped.
        const [pod] = await containersInState(world, [namespaceOwner(service)], 'running')
        if (pod === undefined) continue
        const answer = (await lookUp(world, [service.hostname])).stdout.split(/\s+/)
        const address = (await world.addressesOf(pod)).find((candidate) => answer.includes(candidate))
        if (address === undefined) return null
        proof += `; ${service.hostname} now resolves to ${address}`
      }
      return proof
    },
  }
}
