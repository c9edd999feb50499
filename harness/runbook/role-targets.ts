// Replaces the roles in a target, such as `region of primary`, with the names of the current members and their regions.
import { targetName, type Target } from '#world/running-world.ts'
import { describeStack, type Member, type Roles } from '#harness/stack.ts'
import { anyOf, linkEndpointsOf, parseFaultTarget, rolePatterns } from '#protocol/fault-target.ts'
import { targetsServices } from '#protocol/faults.ts'
import { electorateOf, nearestRegion, otherRegions, remoteAreasOf } from '#protocol/layout.ts'
import type { ActionSpec } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import type { TrafficCommand } from '#protocol/steering/commands.ts'
import type { Topology } from '#protocol/topology.ts'
import { didYouMean } from '#runtime/did-you-mean.ts'
import { UserError } from '#runtime/user-error.ts'
import { listServices } from '#world/deployment.ts'

/** A role or a service name matches nothing, or is ambiguous. */
export class TargetUnresolved extends UserError {
  override readonly name = 'TargetUnresolved'
}

interface Targeted {
  readonly kind: string
  readonly target: string
  readonly class?: string | undefined
}

interface Scope {
  readonly topology: Topology
  readonly roles: Roles
  /** Returns a number in [0, 1). */
  readonly random: () => number
}

const wholeRole = anyOf(rolePatterns.service, rolePatterns.region)
const siteRoles: readonly string[] = ['primary', 'standby', 'second-standby', 'others']

/** Whether the target depends on the current roles or on the seed. */
export function hasRole(spec: Targeted): boolean {
  if (targetsServices(spec))
    return spec.target.split(/, ?/).some((name) => wholeRole.test(name) || siteRoles.includes(name.split('.')[1] ?? ''))
  return wholeRole.test(spec.target) || spec.target.split(/[ ,|]/).some((word) => siteRoles.includes(word))
}

function unresolved({ roles }: Scope, problem: string): never {
  const states = roles.members.map((each) => `${targetName(each)} is ${each.role}`).join(', ')
  throw new TargetUnresolved(
    `${problem} (${states || 'no member is known'}). Wait for the stack to recover before this step, or name the target.`,
  )
}

/** In the topology's order, so that the choice does not depend on which member responded first. */
function runningMembers({ topology, roles }: Scope): readonly Member[] {
  const running = roles.members
    .filter(({ role }) => role !== 'down')
    .toSorted((one, other) => one.service.localeCompare(other.service, 'en'))
  return topology.regions.flatMap((region) => running.filter(({ site }) => site === region))
}

function primaryOf(scope: Scope): Member {
  const { topology } = scope
  const claimants = runningMembers(scope).filter(({ role }) => role === 'primary')
  if (!describeStack(topology).hasPrimary)
    return (
      claimants.find(({ site }) => site === topology.home) ??
      unresolved(scope, `no member is running in the home region ${topology.home}`)
    )
  if (claimants.length > 1) unresolved(scope, `${claimants.length} members claim to be primary`)
  return claimants[0] ?? unresolved(scope, 'there is no primary')
}

function primaryRegion(scope: Scope): Region {
  return describeStack(scope.topology).hasPrimary ? primaryOf(scope).site : scope.topology.home
}

/** Needs no primary, so that a step can promote a standby after the primary is lost. */
function standbysOf(scope: Scope): readonly Member[] {
  const { hasPrimary } = describeStack(scope.topology)
  return runningMembers(scope).filter(({ role, site }) =>
    hasPrimary ? role === 'standby' : site !== scope.topology.home,
  )
}

/** Skips regions that also have a primary. A stack may keep all its standbys stopped until they are needed. */
function standbyRegion(scope: Scope, index = 0): Region {
  const standbys = standbysOf(scope)
  const primaries = runningMembers(scope).filter((each) => !standbys.includes(each))
  const running = standbys.map(({ site }) => site).filter((region) => primaries.every(({ site }) => site !== region))
  const regions = standbys.length > 0 ? [...new Set(running)] : otherRegions(scope.topology, primaryRegion(scope))
  const region = regions[index]
  if (region !== undefined) return region
  throw new TargetUnresolved(
    `there is no ${index === 0 ? '' : 'second '}standby region. Add one to the topology, or wait for it to recover.`,
  )
}

function pickRandom<Item>(scope: Scope, items: readonly Item[]): Item {
  return items[Math.floor(scope.random() * items.length)] ?? unresolved(scope, 'no member is running')
}

/** Returns a name that is not a role unchanged. */
function siteOf(scope: Scope, name: string): string {
  if (name === 'primary' || name === 'region of primary') return primaryRegion(scope)
  if (name === 'standby' || name === 'region of a standby') return standbyRegion(scope)
  if (name === 'second-standby') return standbyRegion(scope, 1)
  if (name === 'random region') return pickRandom(scope, scope.topology.regions)
  return name === 'home' ? scope.topology.home : name
}

function containersOf(scope: Scope, name: string): readonly Target[] {
  if (name === 'primary') return [primaryOf(scope)]
  if (name === 'a standby') return [standbysOf(scope)[0] ?? unresolved(scope, 'there is no running standby')]
  if (name === 'random') return [pickRandom(scope, runningMembers(scope))]
  const [service = '', place] = name.split('.')
  const all = listServices(scope.topology).filter(({ kind }) => kind === 'stack')
  const region = place === undefined ? null : siteOf(scope, place === 'others' ? 'primary' : place)
  // A service of the client areas belongs to the nearest region.
  const isThere = ({ site }: Target): boolean =>
    site !== null &&
    [site, nearestRegion(scope.topology, site)].some((each) => each === region) !== (place === 'others')
  const found = all.filter((each) => each.service === service && (region === null || isThere(each)))
  if (found.length > 0) return found
  const names = [...new Set(all.map((each) => each.service))]
  throw new TargetUnresolved(
    names.includes(service)
      ? `${service} does not run in ${place === 'others' ? 'another region' : region}. Choose a site that has it.`
      : `this topology has no service ${JSON.stringify(service)}${didYouMean(service, names)}. Use a role or one of ${names.join(', ')}.`,
  )
}

function serviceNames(scope: Scope, name: string): readonly string[] {
  const [, place] = name.split('.')
  if (place !== undefined && place !== 'home' && !siteRoles.includes(place)) return [name]
  const found = containersOf(scope, name)
  if (found.every(({ site }) => site !== null)) return found.map(targetName)
  throw new TargetUnresolved(`${name} is outside all regions, so it cannot be a fault target. Place it in a region.`)
}

function concreteTarget(scope: Scope, spec: Targeted): string {
  const { topology } = scope
  const { target } = spec
  if (targetsServices(spec)) return target.replaceAll(/[^, ][^,]*/g, (name) => serviceNames(scope, name).join(', '))
  if (wholeRole.test(target)) return `region ${siteOf(scope, target)}`
  const read = parseFaultTarget(target)
  if ('region' in read) return `${read.form} ${siteOf(scope, read.region)}`
  const named = linkEndpointsOf(read).map((name) => siteOf(scope, name))
  // A witness has no replication traffic.
  const others = (spec.class === 'replication' ? topology.regions : electorateOf(topology)).filter(
    (each) => !named.includes(each),
  )
  return target.replaceAll(/[a-z][\w-]*/g, (name) => {
    const sites: readonly string[] = name === 'others' ? others : [siteOf(scope, name)]
    if (sites.length === 0) throw new TargetUnresolved('no region is left for "others". Add a region to the topology.')
    const areas = read.form === 'groups' && sites[0] !== name ? remoteAreasOf(topology) : []
    return [
      ...sites,
      ...areas.filter((area) => !named.includes(area) && sites.includes(nearestRegion(topology, area))),
    ].join(',')
  })
}

/** Returns the fault with a target that chaos/ can parse. @throws TargetUnresolved */
export function resolveTarget<Spec extends Targeted>(
  topology: Topology,
  spec: Spec,
  roles: Roles,
  random: () => number,
): Spec {
  return { ...spec, target: concreteTarget({ topology, roles, random }, spec) }
}

/** Returns the container of an `exec` step. @throws TargetUnresolved */
export function resolveService(topology: Topology, name: string, roles: Roles, random: () => number): Target {
  const found = containersOf({ topology, roles, random }, name)
  const [only] = found
  if (only !== undefined && found.length === 1) return { service: only.service, site: only.site }
  throw new TargetUnresolved(`${name} matches several containers. Use one of ${found.map(targetName).join(', ')}.`)
}

/** Resolves `to: standby`. @throws TargetUnresolved */
export function resolveAction(topology: Topology, action: ActionSpec, roles: Roles): ActionSpec {
  return action.to === 'standby' ? { ...action, to: standbyRegion({ topology, roles, random: () => 0 }) } : action
}

export function isRegionRole(name: string): boolean {
  return anyOf(rolePatterns.region, 'home|primary|standby|second-standby').test(name)
}

/** Replaces the roles in a validated traffic step. @throws TargetUnresolved */
export function resolveTraffic(scope: Scope, { from, to, ...rest }: TrafficCommand<string>): TrafficCommand {
  return { ...rest, from: siteOf(scope, from), to: to && siteOf(scope, to) } as TrafficCommand
}

/** The roles to assume before a world exists: the primary is in the home region, if that has a member. */
export function nominalRoles(topology: Topology): Roles {
  const all = topology.regions.flatMap((site) =>
    listServices(topology).flatMap((each) => (each.kind === 'stack' && each.site === site ? [{ ...each, site }] : [])),
  )
  const replicas = all.filter(({ role }) => role === 'replica')
  const databases = all.filter(({ linkClass }) => linkClass === 'replication')
  const members = [replicas, databases].find((each) => each.length > 0) ?? all
  const primary = members.find(({ site }) => site === topology.home) ?? members[0]
  return {
    members: members.map((each) => ({
      service: each.service,
      site: each.site,
      role: each === primary ? 'primary' : 'standby',
    })),
  }
}

/** Resolves a target for validation and dry runs. @throws TargetUnresolved */
export function nominalTarget<Spec extends Targeted>(topology: Topology, spec: Spec): Spec {
  return resolveTarget(topology, spec, hasRole(spec) ? nominalRoles(topology) : { members: [] }, () => 0)
}
