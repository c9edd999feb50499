// Deterministically generates a runbook of random faults and operator commands from a seed and a run number.
import { stringify } from 'yaml'
import type { z } from 'zod'
import { faultSpec } from '#protocol/faults.ts'
import type { Layout } from '#protocol/layout.ts'
import type { Runbook, runbook as runbookShape } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import { isUnverifiable, takesAllRegionsDown, lostRegion } from '#runbook/fault-times.ts'
import { parseRunbook } from '#runbook/validate.ts'
import { SeededRandom } from '#runtime/seeded-random.ts'
import { generateFault, fuzzedKinds, type GeneratedFault, type FuzzedKind } from './faults.ts'
import { claimedContainers, isSurvivable } from './survivable.ts'

export interface ScheduleOptions {
  readonly seed: number
  /** Number of the run, from 1. */
  readonly run: number
  readonly topology: Topology
  /** Operations per second. Default: `defaultFuzzRate`. */
  readonly rate?: number
}

/** A scheduled fault. Times are relative to the start of the first fault. */
export interface PlannedFault extends GeneratedFault {
  readonly id: string
  readonly fromMs: number
  readonly toMs: number
}

export interface PlannedCommand {
  readonly action: 'switchover' | 'failover' | 'failback'
  readonly to: Region | null
  readonly atMs: number
}

export interface FuzzSchedule {
  /** Name of the drill, and of the file that replays it. */
  readonly name: string
  readonly faults: readonly PlannedFault[]
  readonly commands: readonly PlannedCommand[]
  /** Whether service must come back before anything is healed. */
  readonly requiresService: boolean
  /** The runbook as YAML. `runbook` is parsed from this text, so a replay is identical. */
  readonly text: string
  readonly runbook: Runbook
}

type RunbookInput = z.input<typeof runbookShape>
type StepInput = RunbookInput['method'][number]

/** Every fault is scheduled to end by this time. */
export const scheduleEndMs = 14_000
/** Generous, because machines vary and fuzzing does not test recovery time. */
const steadyWithin = '40s'
const recoveryTimeout = '60s'
const triesPerFault = 20
/** Limited because a region is slow to restart, especially on a busy machine. */
const maxPowerLosses = 2
/** Typical injection and heal times in ms, measured on two cores. They are subtracted from the holds between steps. */
const takesMs: Readonly<Record<FuzzedKind, { readonly inject: number; readonly heal: number }>> = {
  'power-loss': { inject: 1500, heal: 6000 },
  partition: { inject: 0, heal: 0 },
  'region-freeze': { inject: 1000, heal: 200 },
  'postgres-crash': { inject: 500, heal: 0 },
  'link-degrade': { inject: 0, heal: 0 },
  'container-kill': { inject: 1000, heal: 1000 },
}

/** Operations per second. */
export const defaultFuzzRate = 60

export function generateSchedule(options: ScheduleOptions): FuzzSchedule {
  const { topology } = options
  const { commit, home } = topology
  const random = new SeededRandom(options.seed, options.run)
  const faults = generateFaults(random, options)
  const commands = generateCommands(topology, random, faults)
  const requiresService = commit === 'quorum' && canLastTogether(topology, faults) && random.withProbability(0.7)
  const name = `fuzz-${options.seed}-${options.run}`
  const input: RunbookInput = {
    title: `Random faults, run ${options.run} of seed ${options.seed}`,
    topology: { pattern: 'active-passive', steering: 'glb', commit, home },
    objectives: commit === 'quorum' ? { rpo: '0s' } : {},
    load: { rate: `${options.rate ?? defaultFuzzRate}/s`, reads: 0.3 },
    'steady-state-hypothesis': { 'success-rate': '>= 95%', p99: '<= 3s' },
    method: methodOf(faults, commands, requiresService),
  }
  const text = stringify(input, { lineWidth: 120, aliasDuplicateObjects: false })
  return {
    name,
    faults,
    commands,
    requiresService,
    text,
    runbook: parseRunbook(`${name}.yaml`, text, { set: [], canApprove: false }),
  }
}

/** Picks the first fault's kind. Runs cycle through all kinds in an order determined by the seed. */
function leadKind({ seed, run }: ScheduleOptions): FuzzedKind {
  const order = new SeededRandom(seed, 0).shuffle(fuzzedKinds)
  return order[run % order.length] ?? fuzzedKinds[0]
}

function generateFaults(random: SeededRandom, options: ScheduleOptions): readonly PlannedFault[] {
  const { topology } = options
  const count = random.pick([1, 2, 2, 3, 3, 4])
  const planned: PlannedFault[] = []
  for (let index = 0; index < count; index += 1) {
    const powerLosses = planned.filter((each) => each.spec.kind === 'power-loss').length
    const kinds = powerLosses < maxPowerLosses ? fuzzedKinds : fuzzedKinds.filter((each) => each !== 'power-loss')
    const kind = index === 0 ? leadKind(options) : random.pick(kinds)
    for (let attempt = 0; attempt < triesPerFault; attempt += 1) {
      const generated = generateFault(random, kind, topology)
      const fromMs = index === 0 ? 0 : randomStartMs(random)
      const fault = {
        ...generated,
        id: `f${index + 1}`,
        fromMs,
        toMs: Math.min(fromMs + generated.lastsMs, scheduleEndMs),
      }
      if (planned.some((other) => conflict(topology, fault, other)) || loseEverything(topology, [...planned, fault]))
        continue
      planned.push(fault)
      break
    }
  }
  return planned
}

/** A fault starts with the first fault, during the resulting failover (about a second), or at a random later time. */
function randomStartMs(random: SeededRandom): number {
  return random.pick([0, random.between(50, 2000, 50), random.between(0, 8000, 250), random.between(0, 8000, 250)])
}

function conflict(layout: Layout, one: PlannedFault, other: PlannedFault): boolean {
  if (one.toMs < other.fromMs || other.toMs < one.fromMs) return false
  return shareContainer(layout, one, other) || isHidden(layout, one, other) || isHidden(layout, other, one)
}

/** Whether `fault` starts while `by` has a region down, which would make it impossible to verify. */
function isHidden(layout: Layout, fault: PlannedFault, by: PlannedFault): boolean {
  const downRegion = lostRegion(by.spec)
  return downRegion !== null && fault.fromMs >= by.fromMs && isUnverifiable(layout, fault.spec, [downRegion])
}

/** Runbook validation rejects faults that leave no region available. */
function loseEverything(layout: Layout, faults: readonly PlannedFault[]): boolean {
  const specs = faults.map(({ id, spec }) => faultSpec.parse({ id, ...spec }))
  return takesAllRegionsDown(layout, specs)
}

function shareContainer(layout: Layout, one: PlannedFault, other: PlannedFault): boolean {
  return !claimedContainers(layout, one.spec).isDisjointFrom(claimedContainers(layout, other.spec))
}

/** Whether service can recover with all these faults active at the same time. */
function canLastTogether(layout: Layout, faults: readonly PlannedFault[]): boolean {
  const specs = faults.map((each) => each.spec)
  return (
    isSurvivable(layout, specs) &&
    faults.every((one, index) => faults.slice(index + 1).every((other) => !shareContainer(layout, one, other)))
  )
}

/** Most commands coincide with the start or heal of a fault. The rest are issued at random times. */
function generateCommands(
  { regions }: Layout,
  random: SeededRandom,
  faults: readonly PlannedFault[],
): readonly PlannedCommand[] {
  const turns = faults.flatMap(({ fromMs, toMs }) => [fromMs, toMs])
  const count = random.pick([0, 0, 1, 1, 2])
  return Array.from({ length: count }, (): PlannedCommand => {
    const atMs = random.withProbability(0.6)
      ? Math.max(0, random.pick(turns) + random.between(-600, 600, 50))
      : random.between(0, Math.max(...turns) + 1500, 50)
    const action = random.pick(['switchover', 'switchover', 'failback', 'failover'] as const)
    const to =
      action === 'switchover' || (action === 'failover' && random.withProbability(0.5)) ? random.pick(regions) : null
    return { action, to, atMs }
  })
}

interface TimedStep {
  readonly atMs: number
  readonly takesMs: number
  readonly step: StepInput
}

function methodOf(
  faults: readonly PlannedFault[],
  commands: readonly PlannedCommand[],
  requiresService: boolean,
): RunbookInput['method'] {
  const begins = [
    ...commands.map(({ atMs, action, to }): TimedStep => {
      const spec = { kind: action, wait: false, ...(to === null ? {} : { to }) }
      return { atMs, takesMs: 0, step: { action: spec } }
    }),
    ...faults.map(({ spec, id, fromMs }): TimedStep => {
      return {
        atMs: fromMs,
        takesMs: takesMs[spec.kind].inject,
        step: { fault: { id, ...spec } },
      }
    }),
  ]
  const heals = faults.map(({ spec, id, toMs }): TimedStep => {
    return { atMs: toMs, takesMs: takesMs[spec.kind].heal, step: { heal: id } }
  })
  // The steady-state check examines the preceding seconds, so hold until those are free of disturbances.
  const steady: readonly StepInput[] = [{ hold: '4s' }, { 'wait-for': { event: 'steady', within: steadyWithin } }]
  return [
    { hold: '1s' },
    ...(requiresService
      ? [...inOrder(begins, 0), ...steady, ...inOrder(heals, Math.min(...heals.map((each) => each.atMs)))]
      : inOrder([...begins, ...heals], 0)),
    ...steady,
    { 'wait-for': { event: 'resynced', within: recoveryTimeout } },
  ]
}

/** Sorts steps and inserts holds, so that each starts at its scheduled time or as soon as the previous step ends. */
function inOrder(moments: readonly TimedStep[], originMs: number): readonly StepInput[] {
  let nowMs = originMs
  return moments
    .toSorted((left, right) => left.atMs - right.atMs)
    .flatMap(({ atMs, takesMs, step }) => {
      const gapMs = atMs - nowMs
      nowMs = Math.max(nowMs, atMs) + takesMs
      return gapMs > 0 ? [{ hold: `${gapMs}ms` }, step] : [step]
    })
}
