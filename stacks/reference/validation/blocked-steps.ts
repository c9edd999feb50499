// Rejects steps that the reference stack cannot complete while certain faults are active.
import { isCut, isStopped } from '#harness/runbook/fault-times.ts'
import { allLeaves, type LeafStep, mustSucceed } from '#harness/runbook/method.ts'
import type { Problem } from '#harness/runbook/problems.ts'
import type { FaultSpec } from '#protocol/faults.ts'
import { electorateOf, majorityOf } from '#protocol/layout.ts'
import { isPair, type ReferenceTopology, writeQuorumSize } from '#services/shared/reference/topology.ts'
import type { AwaitedEvent, Runbook } from '#protocol/runbook.ts'
import type { Area, Region } from '#protocol/sites.ts'
import { modeOf } from '#protocol/steering/settings.ts'
import { spellNumber } from '#services/shared/spell-number.ts'
import { modes } from '#world/steering/modes.ts'
import { faultOf } from '#chaos/library.ts'

/** Whether a region's app or gate is stopped or paused. */
function isServiceStopped(topology: ReferenceTopology, region: Region, faults: readonly FaultSpec[]): boolean {
  return ['app', 'gate'].some((each) => isStopped(topology, `${each}.${region}`, faults))
}

/** The load-generating areas that cannot reach any app. */
function unservedAreas({ load, topology }: Runbook<ReferenceTopology>, faults: readonly FaultSpec[]): readonly Area[] {
  const serving = topology.regions.filter((region) => !isServiceStopped(topology, region, faults))
  const mode = modes[modeOf(topology.steering)]
  return load.from.filter(
    (area) =>
      (mode.carriesRequests && isStopped(topology, `${mode.area.service}.${area}`, faults)) ||
      serving.every((region) => isCut(topology, { from: area, to: region }, faults, 'app')),
  )
}

/** The regions in which the service is stopped, paused or cut off from the majority. */
function unavailableRegions(
  topology: ReferenceTopology,
  service: 'postgres' | 'etcd',
  lasting: readonly FaultSpec[],
): readonly Region[] {
  const regions = service === 'etcd' ? electorateOf(topology) : topology.regions
  const linkClass = service === 'etcd' ? 'control' : 'replication'
  const running = regions.filter((region) => !isStopped(topology, `${service}.${region}`, lasting))
  // For each possible leader, the members that can reach it.
  const sides = running.map((leader) =>
    running.filter((other) => other === leader || !isCut(topology, { from: leader, to: other }, lasting, linkClass)),
  )
  // If fewer than a majority are running, do not also report the running members as cut off.
  const minGroupSize = Math.min(majorityOf(topology), running.length)
  const fit = new Set(sides.filter((side) => side.length >= minGroupSize).flat())
  return regions.filter((region) => !fit.has(region))
}

/** Rejects steps that cannot succeed while the given faults are active. */
export function blockedStepProblems(
  { path, step }: LeafStep,
  lasting: readonly FaultSpec[],
  runbook: Runbook<ReferenceTopology>,
): readonly Problem[] {
  if (path[0] === 'rollback') return []
  const { topology, load, 'steady-state-hypothesis': steady } = runbook
  const { regions, home, commit } = topology
  const majority = majorityOf(topology)
  const event = step['wait-for']?.event
  const { action } = step
  const unfit = unavailableRegions(topology, 'postgres', lasting)
  const silent = unavailableRegions(topology, 'etcd', lasting)
  const isEtcdLost = electorateOf(topology).length - silent.length < majority
  const by = lasting.map(({ id }) => id).join(', ')
  const wanted = action?.kind === 'failback' ? home : undefined
  const to = action?.kind === 'switchover' ? action.to : action?.to === undefined ? wanted : undefined
  // With `wait: false` or `outcomes`, a drill may deliberately test a command that is rejected.
  if (to !== undefined && mustSucceed(action) && unfit.some((region) => region === to))
    return [
      {
        path: [...path, 'action'],
        message: `Postgres in the target region ${to} is unavailable at this step (${by}). Add a heal step first.`,
      },
    ]
  const mute = electorateOf(topology).every((region) => isStopped(topology, `controller.${region}`, lasting))
    ? ['every controller']
    : []
  const members = majority === 1 ? 'its member of etcd' : `${spellNumber(majority)} members of etcd`
  const requirement = isEtcdLost ? { needed: members, missing: silent } : { needed: 'a controller', missing: mute }
  if (mustSucceed(action) && requirement.missing.length > 0)
    return [
      {
        path: [...path, 'action'],
        message: `this action needs ${requirement.needed}, but ${describeUnavailable(requirement.missing, by)}. Add a heal step first.`,
      },
    ]
  const unserved = unservedAreas(runbook, lasting)
  const counted = unserved.filter((area) => step.expect?.from?.some((each) => each === area) ?? true)
  const rate = Math.min(load.rate, load.ramp?.from ?? Infinity)
  const fewest = step.hold === undefined ? 0 : Math.floor((counted.length * rate * step.hold) / load.from.length / 2000)
  if (step.expect?.failed !== undefined && step.expect.failed < fewest)
    return [
      {
        path: [...path, 'expect', 'failed'],
        message: `more than ${step.expect.failed} operations will fail because no app is reachable from ${unserved.join(', ')} (${by}). Add a heal step first, or raise the limit.`,
      },
    ]
  const appRequirement = { needed: 'an app that is reachable from each client area', missing: unserved }
  // With two regions, either can continue alone if it reaches an etcd majority.
  const isLeft = (region: Region): boolean =>
    !isEtcdLost && !silent.includes(region) && !isStopped(topology, `postgres.${region}`, lasting)
  const cutOff = isPair(regions, commit) && unfit.length > 0 ? regions.filter((region) => !isLeft(region)) : unfit
  const lostQuorum = regions.length - cutOff.length < writeQuorumSize(topology) ? cutOff : []
  const isNoneLeft = regions.every((region) => isStopped(topology, `postgres.${region}`, lasting))
  const writes =
    commit === 'quorum'
      ? {
          needed: `${spellNumber(writeQuorumSize(topology))} of the Postgres nodes with commit: quorum`,
          missing: lostQuorum,
        }
      : { needed: 'a Postgres node', missing: isNoneLeft ? unfit : [] }
  // Without etcd, the current permit still allows a few writes, but not a steady state.
  const lastingWrites =
    commit === 'async' && isEtcdLost ? { needed: `${members} to renew the write permit`, missing: silent } : writes
  const needs: Partial<Record<AwaitedEvent, { readonly needed: string; readonly missing: readonly string[] }>> = {
    'write-acked': unserved.length === load.from.length ? appRequirement : writes,
    ...(unserved.length > 0
      ? { steady: appRequirement }
      : load.reads < steady['success-rate']
        ? { steady: lastingWrites }
        : {}),
    suspected: { needed: 'a controller', missing: mute },
    resynced: { needed: 'every Postgres node', missing: unfit },
    'home-primary': { needed: 'the home region', missing: unfit.filter((region) => region === home) },
    'failover-complete': requirement.missing.length > 0 ? requirement : writes,
  }
  const { needed, missing } = (event === undefined ? undefined : needs[event]) ?? { needed: '', missing: [] }
  if (event === 'failover-complete' && regions.length === 1 && unfit.length === 1)
    return [
      {
        path: [...path, 'wait-for', 'event'],
        message: `a failover needs at least two regions, but ${regions.join()} is the only one. Add a region, or see the region-restart runbook.`,
      },
    ]
  const isMoved = allLeaves(runbook).some(
    (leaf) => leaf.step.action !== undefined && leaf.step.action.kind !== 'failback',
  )
  if (event === 'failover-complete' && !isMoved && homeKeepsMajority(lasting, topology))
    return [
      {
        path: [...path, 'wait-for', 'event'],
        message: `region ${home} keeps its majority during the partition (${by}), so it stays primary. Separate it from the majority to cause a failover.`,
      },
    ]
  if (missing.length === 0) return []
  return [
    {
      path: [...path, 'wait-for', 'event'],
      message: `${event} needs ${needed}, but ${describeUnavailable(missing, by)}. Add a heal step first.`,
    },
  ]
}

function describeUnavailable(missing: readonly string[], by: string): string {
  return `${missing.join(', ')} ${missing.length === 1 ? 'is' : 'are'} unavailable at this step (${by})`
}

/** Whether the active partitions leave the home region with a majority, so that no failover happens. */
function homeKeepsMajority(lasting: readonly FaultSpec[], topology: ReferenceTopology): boolean {
  const cuts = lasting.filter(({ kind }) => faultOf(topology, kind).movesRole === 'without-majority')
  const isElse = lasting.some(({ kind }) => faultOf(topology, kind).movesRole === undefined)
  const isFit = (service: 'postgres' | 'etcd'): boolean =>
    !unavailableRegions(topology, service, cuts).includes(topology.home)
  // An invalid target is reported separately.
  const hasInvalidTarget = cuts.some(
    (each) => (faultOf(topology, each.kind).validate?.(topology, each) ?? []).length > 0,
  )
  return cuts.length > 0 && !isElse && !hasInvalidTarget && isFit('etcd') && isFit('postgres')
}
