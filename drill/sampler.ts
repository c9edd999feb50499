// What one sample of a drill is made of: the agents' word on their Postgres, the links that are down, the machine's load.
import type { AgentStatus } from '#protocol/agent.ts'
import type { Sample } from '#protocol/sample.ts'
import type { Region } from '#protocol/sites.ts'
import { processorTimes } from '#protocol/wan.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { askAgent } from '#world/view/ask.ts'
import { readSnapshot } from '#world/view/wan-calls.ts'
import type { MachineLoad } from './machine-load.ts'

const timeoutMs = 900

function nodeOf(status: AgentStatus): NonNullable<Sample['nodes'][Region]> {
  const { state, position, following, streaming, epochCommitted } = status
  return { state, epoch: position?.epoch ?? null, lsn: position?.lsn ?? null, following, streaming, epochCommitted }
}

/** Never rejects for hosts that are dead or cut off: that is part of a drill. */
export async function takeSample(world: RunningWorld, machine: MachineLoad): Promise<Sample | null> {
  const links = readSnapshot(world, timeoutMs).catch(() => null)
  const processors = world.gateway
    .wan({ method: 'GET', path: '/processors', reply: processorTimes, timeoutMs })
    .catch(() => null)
  const nodes = await Promise.all(
    world.dataSet.replicas.map(async (region) => {
      const status = await askAgent(world, region, timeoutMs).catch(() => null)
      return status === null ? null : ([region, nodeOf(status)] as const)
    }),
  )
  const [seen, times] = await Promise.all([links, processors])
  // Without the WAN there is no clock. The machine is not read: what it did meanwhile belongs to the next sample.
  if (seen === null) return null
  return {
    atNs: seen.links.atNs,
    nodes: Object.fromEntries(nodes.filter((each) => each !== null)),
    cut: seen.cut,
    machine: machine.read(times),
  }
}
