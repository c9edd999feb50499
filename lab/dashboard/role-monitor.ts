// The default stack monitor, which shows each region's services, the members' roles and the stack's health.
import { dataSetsIn, describeStack } from '#harness/registry.ts'
import type { Roles } from '#harness/stack.ts'
import { mapSites, siteEntries } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { Fact, RegionState, StackState } from './model/state.ts'
import { pollMs, slowPollMs, stackContainersIn, type StackMonitor, type WorldObservations } from './observed.ts'

export function roleMonitor(observed: WorldObservations): StackMonitor {
  let roles: Roles | null = null
  let problems: readonly string[] = []
  const pollProblems = async (world: RunningWorld): Promise<void> => {
    const [dataSet] = dataSetsIn(world)
    // A health check may write to the database, which would disturb a drill.
    problems = observed.busyWith === null ? await dataSet.problems({ atHome: false }) : []
  }
  return {
    probes: [
      [pollMs, async (world) => (roles = await dataSetsIn(world)[0].roles())],
      [slowPollMs, pollProblems],
    ],
    state() {
      const { label, summary, hasPrimary } = describeStack(observed.topology)
      const regions = mapSites(observed.topology.regions, (region) => regionState(observed, region, roles))
      const stopped = siteEntries(regions).flatMap(([region, { facts }]) =>
        facts.flatMap(([service, state, isBad]) => (isBad ? [`${service}.${region} ${state}`] : [])),
      )
      const headline = headlineOf(roles, hasPrimary, problems.length > 0 ? problems : stopped)
      return { label, summary, headline, regions, dataSets: {} }
    },
  }
}

function regionState(observed: WorldObservations, region: Region, roles: Roles | null): RegionState {
  const containers = stackContainersIn(observed, region)
  const members = roles?.members.filter(({ site }) => site === region) ?? []
  const best = (['primary', 'standby', 'down'] as const).find((role) => members.some((each) => each.role === role))
  const facts = containers.map(({ service, state }): Fact => {
    const role = members.find((each) => each.service === service)?.role ?? state
    return state === 'running' ? [service, role, role === 'down'] : [service, state, state !== 'dormant']
  })
  const lines = [containers.map(({ service }) => service).join(', ')]
  return { role: roles === null ? 'unknown' : (best ?? 'no data'), containers, caption: '', lines, facts }
}

function headlineOf(roles: Roles | null, hasPrimary: boolean, problems: readonly string[]): StackState['headline'] {
  if (roles === null) return { tone: 'unknown', text: 'Waiting for the first probe', detail: '' }
  const primaries = roles.members.flatMap(({ role, service, site }) =>
    role === 'primary' ? `${service} in ${site}` : [],
  )
  const who = primaries.join(' and ') || 'No member'
  const text = hasPrimary
    ? `${who} ${primaries.length > 1 ? 'claim to be' : 'is'} primary`
    : `${primaries.length} of ${roles.members.length} members are running`
  const all = hasPrimary && primaries.length !== 1 && problems.length === 0 ? ['expected one primary'] : problems
  return { tone: all.length > 0 ? 'trouble' : 'calm', text, detail: all.join(' · ') || 'nothing is broken' }
}
