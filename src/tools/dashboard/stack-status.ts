// Polls the state of the stack. By default, that is each region's services, the members' roles and the stack's health.
import { setTimeout as sleep } from 'node:timers/promises'
import { describeStack, readProblems, readRoles, stackOfWorld } from '#harness/registry.ts'
import type { Roles } from '#schema/data-set.ts'
import type { StatusContext } from '#harness/stack.ts'
import { mapSites, siteEntries } from '#schema/layout.ts'
import type { Area, Region, Site } from '#schema/sites.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { Fact, RegionState, StackState } from '#schema/stack-state.ts'
import { probeTimeoutMs } from './probes.ts'
import { stackContainersIn, type WorldObservations } from './observed.ts'

/** A probe that takes longer is represented by its previous result. */
const probeWaitMs = 200

/** Runs at most one probe of each name at a time, and remembers its latest result. */
export function cachingProbe(): StatusContext['probe'] {
  const results = new Map<string, unknown>()
  const pending = new Set<string>()
  return async <Result>(name: string, read: (timeoutMs: number) => Promise<Result>) => {
    const refresh = async (): Promise<void> => {
      pending.add(name)
      results.set(name, await read(probeTimeoutMs).catch(() => null))
      pending.delete(name)
    }
    if (!results.has(name)) await refresh()
    else if (!pending.has(name)) await Promise.race([refresh(), sleep(probeWaitMs)])
    return results.get(name) as Result | null
  }
}

export async function pollStackState(
  world: RunningWorld,
  observed: WorldObservations,
  probe: StatusContext['probe'],
): Promise<void> {
  const containersIn = (site: Site) => stackContainersIn(observed, site)
  const own = await stackOfWorld(world).status?.(world, { containersIn, probe })
  observed.stack = own ?? defaultStackState(observed, await probe('roles', () => readRoles(world)))
}

export async function pollProblems(world: RunningWorld, observed: WorldObservations): Promise<void> {
  if (stackOfWorld(world).status !== undefined) return
  // A health check may write to the database, which would disturb a drill.
  observed.problems = observed.busyWith === null ? await readProblems(world, { atHome: false }) : []
}

/** @param roles null before the first probe */
export function defaultStackState(observed: WorldObservations, roles: Roles | null): StackState {
  const { topology, problems } = observed
  const { label, summary, hasPrimary } = describeStack(topology)
  const regions = mapSites(topology.regions, (region) => regionState(observed, region, roles))
  const stopped = siteEntries(regions).flatMap(([region, { facts }]) =>
    facts.flatMap(([service, state, isBad]) => (isBad ? [`${service}.${region} ${state}`] : [])),
  )
  const headline = headlineOf(roles, hasPrimary, problems.length > 0 ? problems : stopped)
  return { label, summary, headline, regions, dataSets: {} }
}

/** An area's load and steering are shown for the first data set that it uses; null if the stack has only one. */
export function dataSetShownFor({ stack }: WorldObservations, area: Area): string | null {
  const dataSets = Object.entries(stack?.dataSets ?? {})
  const shown = dataSets.find(([, { areas }]) => areas.includes(area)) ?? dataSets[0]
  return shown?.[0] ?? null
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
