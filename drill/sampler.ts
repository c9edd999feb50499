// Takes a periodic sample of each Postgres node's status, the cut links and the machine's load.
import type { AgentStatus } from '#protocol/agent.ts'
import type { Sample } from '#protocol/sample.ts'
import type { Region } from '#protocol/sites.ts'
import { cpuTimes } from '#protocol/wan.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { queryAgent } from '#world/view/query-status.ts'
import { readSnapshot } from '#world/view/wan-calls.ts'
import type { MachineLoad } from './machine-load.ts'

const timeoutMs = 900

function nodeOf(status: AgentStatus): NonNullable<Sample['nodes'][Region]> {
  const { state, position, following, streaming, epochCommitted } = status
  return { state, epoch: position?.epoch ?? null, lsn: position?.lsn ?? null, following, streaming, epochCommitted }
}

/** Omits unreachable hosts, which are normal during a drill. Returns null if the WAN is unreachable. */
export async function takeSample(world: RunningWorld, machine: MachineLoad): Promise<Sample | null> {
  const links = readSnapshot(world, timeoutMs).catch(() => null)
  const cpu = world.gateway.wan({ method: 'GET', path: '/cpu-times', reply: cpuTimes, timeoutMs }).catch(() => null)
  const nodes = await Promise.all(
    world.dataSet.replicas.map(async (region) => {
      const status = await queryAgent(world, region, timeoutMs).catch(() => null)
      return status === null ? null : ([region, nodeOf(status)] as const)
    }),
  )
  const [snapshot, times] = await Promise.all([links, cpu])
  // Without the WAN there is no timestamp. Skip the machine reading so that the next sample covers this period.
  if (snapshot === null) return null
  return {
    atNs: snapshot.links.atNs,
    nodes: Object.fromEntries(nodes.filter((each) => each !== null)),
    cut: snapshot.cut,
    machine: machine.read(times),
  }
}
