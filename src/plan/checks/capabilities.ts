// Finds the parts of a runbook that its stack does not support.
import { faultOf, supportsFault } from '#chaos/library.ts'
import { appsOf, describeStack, recoveryPlanOf, supportedCommands } from '#extensions/registry.ts'
import { isSharedWorkload } from '#schema/load/workload.ts'
import { isOneWayTarget } from '#schema/faults/fault-target.ts'
import type { FaultSpec } from '#schema/faults/faults.ts'
import type { Runbook, SingleStep } from '#schema/runbook/runbook.ts'
import { applyCommand, noOverrides, type Overrides, type TrafficCommand } from '#schema/steering/commands.ts'
import { modeOf, type SteeringMode, steeringModes, steeringOf } from '#schema/steering/settings.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { allLeaves, type Path, trafficCommandOf } from '#schema/runbook/runbook-steps.ts'
import { canFence, hasPods, listServices } from '#world/registry.ts'
import { modes } from '#schema/steering/modes.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { Problem } from '#schema/problem.ts'
import { findStore, needsDependency } from '../runbook/store-cases.ts'

interface Unsupported {
  /** The path relative to the fault or step. */
  readonly path: Path
  readonly message: string
}

const requiredModes = new Map<string, readonly SteeringMode[]>([
  ['dns-fail', ['dns']],
  ['shift-traffic', steeringModes.filter((mode) => modes[mode].canShiftTraffic)],
  ...['health-check-blind', 'drain', 'undrain'].map((kind) => [kind, steeringModes] as const),
])

/** Returns why the topology's steering mode lacks this kind of fault or step, or null. */
export function unsupportedBySteering({ steering }: Topology, kind: string): string | null {
  const [required, mode] = [requiredModes.get(kind), steering && modeOf(steering)]
  if (required === undefined || required.some((requiredMode) => requiredMode === mode)) return null
  const hint = mode && kind === 'shift-traffic' ? ', which can only drain a whole region' : ''
  return `${kind} requires steering: ${required.join(' or ')}, but this topology has ${mode ?? 'none'}${hint}`
}

const isReadOnlyFailover = (fault?: FaultSpec): boolean =>
  fault?.kind === 'database-failover' && fault['mode'] === 'read-only'

export function unsupportedInFault(topology: Topology, fault: FaultSpec): Unsupported | null {
  // This mode moves the store to a spare IP address, for which the WAN has no routes between regions.
  if (fault.kind === 'database-failover' && fault['mode'] === 'new-address' && topology.regions.length > 1)
    return { path: ['mode'], message: 'the new-address mode needs a topology with one region' }
  const message = unsupportedBySteering(topology, fault.kind)
  if (message !== null) return { path: ['kind'], message }
  if (!supportsFault(topology, fault.kind)) {
    const alternative = topology.hasNoContainers ? 'a command fault' : faultOf(topology, fault.kind).alternative
    const hint = alternative === undefined ? '' : `; use ${alternative}`
    return { path: ['kind'], message: `the ${topology.stack} stack does not support the fault ${fault.kind}${hint}` }
  }
  const store = isReadOnlyFailover(fault) ? findStore(topology, fault.target) : undefined
  if (store !== undefined && store.product === undefined)
    return { path: ['mode'], message: 'the read-only mode needs the "url" of a Postgres, MySQL or Redis server' }
  if (store?.replicaOf !== undefined)
    return { path: ['mode'], message: `${store.service} is a replica, so it is always read-only` }
  const wanted = 'class' in fault ? fault.class : undefined
  if (wanted === undefined || listServices(topology).some(({ linkClass }) => linkClass === wanted)) return null
  const hint = hasPods(topology)
    ? '; select traffic with "port", or with services in the target, as in "db1|etcd1"'
    : ''
  return { path: ['class'], message: `this topology has no traffic of the class ${wanted}${hint}` }
}

export function unsupportedInStep(topology: Topology, step: SingleStep): Unsupported | null {
  const { fault, action, 'wait-for': awaited } = step
  const { kind } = trafficCommandOf(step) ?? {}
  if (kind !== undefined) {
    const message =
      topology.regions.length === 1 ? `${kind} needs a second region` : unsupportedBySteering(topology, kind)
    return message === null ? null : { path: [kind], message }
  }
  const ofFault = fault === undefined ? null : unsupportedInFault(topology, fault)
  if (ofFault !== null) return { ...ofFault, path: ['fault', ...ofFault.path] }
  const { hasEpochs, hasPrimary, isAvailabilityOnly } = describeStack(topology)
  if (isAvailabilityOnly && isReadOnlyFailover(fault))
    return { path: ['fault', 'mode'], message: 'the read-only mode needs a workload with a write request' }
  if (action !== undefined && !supportedCommands(topology).includes(action.kind))
    return { path: ['action'], message: `the ${topology.stack} stack has no ${action.kind} command` }
  if (step.fence !== undefined && !canFence(topology))
    return { path: ['fence'], message: 'only a compose stack with several regions can fence one' }
  const path = ['wait-for', 'event']
  if (awaited?.event === 'suspected' && !hasEpochs && recoveryPlanOf(topology) === undefined)
    return { path, message: `the ${topology.stack} stack does not report when it suspects the primary` }
  if ((awaited?.event === 'failover-complete' || awaited?.event === 'home-primary') && !hasPrimary)
    return { path, message: `this topology has no primary, so ${awaited.event} cannot happen` }
  return null
}

function* workloadProblems({ topology, load }: Runbook): Generator<Problem> {
  const { workload, consistency } = load
  const { consistencyLevels: levels = [] } = describeStack(topology)
  if (consistency !== undefined && !levels.includes(consistency)) {
    const remedy = levels.length === 0 ? 'It has no levels, so remove this key.' : `Use ${levels.join(' or ')}.`
    yield { path: ['load', 'consistency'], message: `this topology has no consistency level ${consistency}. ${remedy}` }
  }
  if (load.keys !== undefined && !isSharedWorkload(workload))
    yield {
      path: ['load', 'keys'],
      message: `keys does not apply to the ${workload} workload. Choose another load.workload, or remove this key.`,
    }
}

function entryRegionsOf(topology: Topology): readonly Region[] {
  const entryPoints = listServices(topology).filter(({ isEntryPoint }) => isEntryPoint)
  if (entryPoints.length === 0) return topology.regions
  return topology.regions.filter((region) => entryPoints.some(({ site }) => site === region))
}

/** Returns why the traffic command is invalid, or null. `before` has the drains and shifts that are already active. */
export function commandProblem(topology: Topology, before: Overrides, command: TrafficCommand): string | null {
  const { from, to, percent = 0 } = command
  const entryRegions = entryRegionsOf(topology)
  const { drained, shifts } = applyCommand(before, command)
  const settings = steeringOf(topology)
  const absent = topology.regions.find((region) => [from, to].includes(region) && !entryRegions.includes(region))
  if (absent) return `the workload has no host in ${absent}. Choose one of ${entryRegions.join(', ')}`
  if (to === from) return `traffic cannot be shifted from ${from} to itself. Choose another region`
  if (to && (drained.includes(to) || shifts[to]?.percent === 100))
    return `${to} has been evacuated, so it would receive nothing. Undo that first, or choose another region`
  if (settings?.mode === 'dns' && (percent * settings.groups) % 100 !== 0)
    return `DNS cannot move exactly ${percent}% of ${settings.groups} client groups. Round it, or set steering.groups to 100`
  if (entryRegions.some((region) => !drained.includes(region))) return null
  return `draining ${from} would leave no region to serve clients. Undrain another region first`
}

/**
 * Simulates the traffic steps in file order to find invalid ones. A role such as `primary` cannot be resolved to a
 * region yet, so it is checked when its step runs.
 */
function* trafficProblems(runbook: Runbook): Generator<Problem> {
  const { topology } = runbook
  let overrides = noOverrides
  for (const { path, step } of allLeaves(runbook)) {
    const command = trafficCommandOf(step) as TrafficCommand | undefined
    if (command === undefined || unsupportedInStep(topology, step) !== null) continue
    const problem = commandProblem(topology, overrides, command)
    if (problem !== null) yield { path: [...path, command.kind], message: `${problem}.` }
    else overrides = topology.regions.includes(command.from) ? applyCommand(overrides, command) : noOverrides
  }
}

export function capabilityProblems(
  runbook: Runbook,
  { hasUnplannedSteps }: { readonly hasUnplannedSteps?: true },
): readonly Problem[] {
  const { topology, load } = runbook
  const { workloads: writable, isAvailabilityOnly } = describeStack(topology)
  const workloads = isAvailabilityOnly ? ['set'] : writable
  const failover = allLeaves(runbook).find(
    ({ step: { fault, skipped } }) => fault?.kind === 'database-failover' && !isOneWayTarget(fault.target) && !skipped,
  )
  if (failover !== undefined && appsOf(topology).length === 0)
    return [{ path: failover.path, message: needsDependency }]
  const remedy = hasUnplannedSteps ? '' : ' Remove the step, or mark it "optional: true".'
  const problems = allLeaves(runbook).flatMap(({ path, step }): Problem[] => {
    const found = step.skipped === undefined ? unsupportedInStep(topology, step) : null
    return found === null ? [] : [{ path: [...path, ...found.path], message: `${found.message}.${remedy}` }]
  })
  if (runbook.failover !== undefined && recoveryPlanOf(topology) === undefined)
    problems.push({
      path: ['failover'],
      atKey: true,
      message: 'only a generated second region fails over by these steps. Move them to the method.',
    })
  if (runbook.backup !== undefined && !topology.restoresBackup)
    problems.push({
      path: ['backup'],
      atKey: true,
      message: 'only the pattern backup runs these steps. Add "second-region: { pattern: backup }" to the topology.',
    })
  const { rateLimit } = topology
  if (rateLimit && Math.max(load.rate, load.ramp?.from ?? 0) > rateLimit.maxLoad)
    problems.push({
      path: ['load', 'rate'],
      message: `max-rate is ${rateLimit.maxRate}/s, of which the load may use half. Lower the rate to ${Math.floor(rateLimit.maxLoad)}/s, or raise max-rate.`,
    })
  if (!workloads.includes(load.workload))
    problems.push({
      path: ['load', 'workload'],
      message: `this topology does not support the ${load.workload} workload. Use workload: ${workloads.join(' or ')}.`,
    })
  else problems.push(...workloadProblems(runbook))
  return [...problems, ...trafficProblems(runbook)]
}
