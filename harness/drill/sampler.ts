// Takes a periodic sample of the database members, the cut links and the machine's load.
import { memberRoles } from '#protocol/driver.ts'
import type { Sample } from '#protocol/sample.ts'
import { cpuTimes } from '#protocol/wan.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { DataSet } from '#protocol/data-set.ts'
import { stackOf } from '#harness/registry.ts'
import type { MachineLoad } from './machine-load.ts'

const timeoutMs = 900

async function readNodes(world: RunningWorld, dataSet: DataSet): Promise<Sample['nodes']> {
  const { members, nodes } = await stackOf(world.topology).roles(world, dataSet, timeoutMs)
  if (nodes !== undefined) return nodes
  const highestLast = members.toSorted(
    (left, right) => memberRoles.indexOf(right.role) - memberRoles.indexOf(left.role),
  )
  return Object.fromEntries(highestLast.map(({ site, role }) => [site, { role }]))
}

/** Omits unreachable hosts, which are normal during a drill. Returns null if the WAN is unreachable. */
export async function takeSample(world: RunningWorld, dataSet: DataSet, machine: MachineLoad): Promise<Sample | null> {
  const links = world.wan.readSnapshot(timeoutMs).catch(() => null)
  const cpu = world.gateway.wan({ method: 'GET', path: '/cpu-times', reply: cpuTimes, timeoutMs }).catch(() => null)
  const remote = world.topology.swarm && world.wan.readHostEstimates().catch(() => null)
  const nodes = await readNodes(world, dataSet)
  const [snapshot, times] = await Promise.all([links, cpu])
  // Without the WAN there is no timestamp. Skip the machine reading so that the next sample covers this period.
  if (snapshot === null) return null
  return { atNs: snapshot.links.atNs, nodes, cut: snapshot.cut, machine: machine.read(times, (await remote)?.hosts) }
}
