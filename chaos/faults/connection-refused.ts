// Makes a service look dead to one caller. The rules are in the callee's pod, so it keeps its data and its other callers.
import { z } from 'zod'
import { anyOf, parseFaultTarget, parseOrDefault, targetPatterns } from '#schema/faults/fault-target.ts'
import { maxTargetLength } from '#schema/faults/faults.ts'
import { includesTarget, type Service, targetName } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { filterProbePort, type LedgerEntry } from '#schema/world/wan.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { type Fault, FaultUnproven } from '../fault.ts'
import { containersInState, isInForce } from '../proof/containers.ts'
import { handshakeTimes } from '../proof/network-probes.ts'
import { findPodRestart, packetsIn, podsOf, removeTable, runInEach, tableOf } from '../proof/pod-rules.ts'
import { type ClosedCount, countClosed } from '../proof/pod-sockets.ts'
import { namespaceOwner, regionsOfServices, servicesOf } from '../proof/targets.ts'

const handshakeLimitS = 10
const resetCounts = new WeakMap<LedgerEntry, ClosedCount>()

/** @throws RangeError unless the target has services on both sides */
export function endsOf(topology: Topology, target: string): Record<'callers' | 'callees', readonly Service[]> {
  const parsed = parseFaultTarget(target)
  if (parsed.form !== 'one-way') throw new RangeError(`expected "app -> cache", found ${JSON.stringify(target)}`)
  return { callers: servicesOf(topology, parsed.from.join()), callees: servicesOf(topology, parsed.to.join()) }
}

const calleePods = (topology: Topology, { target }: LedgerEntry) => podsOf(endsOf(topology, target).callees)

/**
 * Closes the connections before it rejects their packets, so that the caller also sees an idle one fail. Those that the
 * callee has opened to the caller are not affected.
 */
function refusalScript(entry: LedgerEntry, addresses: readonly string[]): string {
  const fromCallers = `iif != lo ip saddr { ${addresses.join(', ')} } ct direction original`
  const rules = `table ${tableOf(entry)} {
    counter probes {}
    counter refused {}
    chain refuse {
      tcp dport ${filterProbePort} counter name probes reject with tcp reset
      meta l4proto tcp counter name refused reject with tcp reset
      meta l4proto udp counter name refused reject
    }
    chain input {
      type filter hook input priority -1
      ${fromCallers} tcp flags syn jump refuse
    }
  }`
  const callers = addresses.map((address) => `dst ${address}`).join(' or ')
  return `echo '${rules}' | nft -f -
    ports=$(ss -HOltn | sed 's/.*:\\([0-9][0-9]*\\) .*/or sport = :\\1/' | sort -u | xargs)
    firedrill-sockets reset "( ${callers} ) and ( sport = :0 $ports )"
    nft 'add rule ${tableOf(entry)} input ${fromCallers} jump refuse'`
}

export async function countRejected(world: ContainerWorld, entry: LedgerEntry, counter: 'probes' | 'refused') {
  const lines = await runInEach(world, calleePods(world.topology, entry), `nft list table ${tableOf(entry)}`)
  return packetsIn(lines, counter)
}

export const connectionRefused: Fault = {
  kind: 'connection-refused',
  summary: 'make a service refuse and reset the connections of one caller, as if it were down',
  target: z
    .string()
    .max(maxTargetLength, `expected a target of at most ${maxTargetLength} characters`)
    .regex(anyOf(targetPatterns['one-way']), 'expected a caller and its dependency, such as "app -> cache"')
    .describe('The caller and its dependency, such as `app -> cache` or `app-1,app-2 -> db`.'),
  offers: () => ({}),
  examples: [{ target: 'app -> cache' }],
  sparesProcesses: true,
  kernelNeeds: () => 'close-connections',
  affectedRegions: (topology, target) => regionsOfServices(topology, target.replace(' -> ', ',')),

  validate(topology, { target }) {
    const ends = parseOrDefault(() => endsOf(topology, target), null)
    if (ends !== null && !podsOf(ends.callers).some((pod) => includesTarget(podsOf(ends.callees), pod))) return []
    const expected = 'expected services on each side that do not share a network namespace'
    return [{ key: 'target', expected, found: JSON.stringify(target) }]
  },

  async inject(world, entry) {
    const callers = endsOf(world.topology, entry.target).callers.map(targetName)
    const { hosts } = await world.wan.readSharedNetwork()
    const addresses = hosts.flatMap((host) => (callers.includes(host.name) ? host.addresses : []))
    return world.wan.time(async () => {
      const closed = await runInEach(world, calleePods(world.topology, entry), refusalScript(entry, addresses))
      resetCounts.set(entry, countClosed(closed.join('\n')))
      if (!(await isInForce(world, entry))) await connectionRefused.heal(world, entry)
    })
  },

  async prove(world, entry) {
    if (!(await isInForce(world, entry)))
      throw new FaultUnproven(`the refusal of ${entry.target} ended before it was verified. Give it a longer duration`)
    const { callers, callees } = endsOf(world.topology, entry.target)
    const source = namespaceOwner(callers[0]!)
    const ends = { source, host: callees[0]!.hostname, port: filterProbePort, class: 'app' } as const
    const answered = await handshakeTimes(world, ends, { count: 1, pauseMs: 0, limitS: handshakeLimitS })
    if (answered.length === 0 || (await countRejected(world, entry, 'probes')) === 0)
      throw new FaultUnproven(`the fault refused no handshake across ${entry.target}. Check that they share a network`)
    return `a handshake across ${entry.target} was refused`
  },

  async observe(world, entry, stage) {
    // Another process may have removed the counters.
    if (stage === 'ended') return {}
    const { closed = 0, survivors } = resetCounts.get(entry) ?? {}
    const matchedPackets = closed + (await countRejected(world, entry, 'refused'))
    return { matchedPackets, survivingConnections: survivors || undefined }
  },

  endedIn: (topology, entry, snapshot) =>
    findPodRestart(calleePods(topology, entry), snapshot) ?? (snapshot.containers === null ? 'unseen' : 'in-force'),

  async heal(world, entry) {
    await removeTable(world, entry, calleePods(world.topology, entry))
    return world.wan.clockNs()
  },

  async isHealed(world, entry) {
    const pods = await containersInState(world, calleePods(world.topology, entry), 'running')
    const tables = await runInEach(world, pods, 'nft list tables')
    return tables.includes(`table ${tableOf(entry)}`) ? null : `no rule of ${entry.target} is left`
  },
}
