// Runs the part of a drill that is under load: the method, the abort conditions, the rollback and the cleanup.
import { lostRegionsOf } from '#chaos/affected-regions.ts'
import type { Check } from '#protocol/journal.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { LoadPlan, Operation } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'
import { noOverrides } from '#protocol/steering/commands.ts'
import { countArrivalsBefore } from '#runtime/arrivals.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { Lane } from './awaited-events.ts'
import type { AreaLoads } from './collector.ts'
import { checkFromFailures } from '#runtime/failure.ts'
import type { LiveDrillFile } from './live-drill.ts'
import { startLoad, writeMarkers } from './load.ts'
import { createLoadPlan } from '#harness/runbook/load-plan.ts'
import type { DrillRecord } from '#harness/measure/record.ts'
import type { Progress } from './progress.ts'
import { StepFailed, type StepRunner } from './steps.ts'
import type { AbortWatch } from './abort-watch.ts'
import { Interrupted } from '#runtime/wait.ts'

/** Lead times that let every client receive the start and end times before they occur. */
const beginsInNs = 300_000_000n
const endsInNs = 500_000_000n

export interface ExecutionContext {
  readonly options: {
    readonly world: RunningWorld
    readonly loaded: { readonly runbook: Runbook }
    readonly progress: Progress
    readonly seed: number
    /** Aborted when the world lock is lost. Any faults and load may then belong to the new owner. */
    readonly lost?: AbortSignal | undefined
  }
  readonly drill: string
  /** Harness events are recorded through the first lane's collector. */
  readonly lanes: readonly [Lane, ...Lane[]]
  /** One per lane. */
  readonly abortWatches: readonly AbortWatch[]
  readonly steps: StepRunner
  readonly live: LiveDrillFile
}

export interface ExecutionResult {
  /** `markers`, `loads` and `abortChecks` have one entry per data set. */
  readonly markers: readonly (readonly Operation[])[]
  readonly loads: readonly DrillRecord['load'][]
  readonly abortChecks: readonly (readonly Check[])[]
  readonly checks: readonly Check[]
  readonly interruption: string | null
}

/** Derives a seed for each data set, so that their arrival times differ. */
export function dataSetSeed(seed: number, index: number): number {
  return (seed + index) % 2 ** 31
}

interface LaneLoad {
  readonly lane: Lane
  readonly plan: LoadPlan
}

/** Runs the method. Then rolls back, heals the faults and stops the load, even on failure, unless the lock was lost. */
export async function executeDrill(run: ExecutionContext): Promise<ExecutionResult> {
  const { options, drill, lanes, abortWatches, steps, live } = run
  const { world, loaded, progress, seed } = options
  const { load } = loaded.runbook
  const [{ collector }] = lanes
  const checks: Check[] = []
  let interruption: string | null = null
  let markers: ExecutionResult['markers'] = []
  let laneLoads: readonly LaneLoad[] = []
  let ended: readonly DrillRecord['load'][] = []
  try {
    await steps.startWatching()
    markers = await Promise.all(
      lanes.map(({ runbook, dataSet }) =>
        writeMarkers(world, runbook.load.from, createLoadPlan(runbook, drill, seed, 0n), dataSet.controlPort),
      ),
    )
    const fromNs = (await collector.clock.query()) + beginsInNs
    laneLoads = lanes.map((lane, place) => ({
      lane,
      plan: createLoadPlan(lane.runbook, drill, dataSetSeed(seed, place), fromNs),
    }))
    for (const { lane, plan } of laneLoads) lane.collector.loadBegins(plan)
    await Promise.all(
      laneLoads.map(({ lane, plan }) => startLoad(world, lane.runbook.load.from, plan, lane.dataSet.controlPort)),
    )
    const of = lanes.length > 1 && lanes[0].runbook.load.rate === load.rate ? ' per data set' : ''
    const rate = load.ramp ? `${load.ramp.from} ramping to ${load.rate}` : load.rate
    await collector.note('load', `${rate} operations per second${of} from ${load.from.join(', ')}, seed ${seed}`)
    for (const abortWatch of abortWatches) abortWatch.start()
    await steps.method()
  } catch (error) {
    interruption = describeInterruption(error)
  } finally {
    await Promise.all(abortWatches.map((each) => each.stop()))
    live.rollingBack()
    checks.push(...(await rollBack(run)))
    await progress.step('Heal and end the load', async (note) => {
      if (options.lost?.aborted === true) {
        ended = await leaveLoad(run, laneLoads)
        return note('skipped: another command has locked the world')
      }
      if (interruption === null) await steps.survivors.readNow()
      const healErrors = await steps.healRest(note)
      if (healErrors.length > 0) interruption = [interruption, ...healErrors].filter((each) => each !== null).join('; ')
      await steps.waitForCommands()
      try {
        if (interruption === null) checks.push(...(await steps.waitForSample(note)))
      } catch (error) {
        interruption = describeInterruption(error)
      }
      ended = await endLoad(run, laneLoads)
      // Only now, so that the returning traffic is not measured.
      await steps.syncTraffic(note, noOverrides)
      for (const each of ended.flatMap((one) => Object.values(one?.areas ?? {})))
        if (each.reason !== null) note(each.reason)
    })
    if (!steps.faults.some(({ permanent }) => permanent)) checks.push(await steps.stopWatching())
    live.checking()
  }
  return { markers, loads: ended, abortChecks: abortWatches.map((each) => each.checks()), checks, interruption }
}

/** Heals the permanent faults, which stayed active and monitored during the final reads. Awaits no recovery. */
export async function returnLostRegions({ options, steps }: ExecutionContext): Promise<readonly Check[]> {
  if (!steps.faults.some(({ permanent }) => permanent)) return []
  if (options.lost?.aborted === true) return [await steps.stopWatching()]
  const errors = await options.progress.step('Heal the permanent faults', (note) => steps.healRest(note, true))
  const failures = errors.map((reason) => ({ reason, isExcused: true }))
  const healed = checkFromFailures('permanent faults healed', failures, { kind: 'validity', passed: 'after the reads' })
  return [healed, await steps.stopWatching()]
}

/** Stops the collectors without stopping any load. */
async function endCollecting({ lanes }: ExecutionContext): Promise<readonly DrillRecord['load'][]> {
  await Promise.all(lanes.map(({ collector }) => collector.finish(null)))
  return lanes.map(() => null)
}

/** Ends the load at one instant, the same for every area and data set. */
async function endLoad(run: ExecutionContext, laneLoads: readonly LaneLoad[]): Promise<readonly DrillRecord['load'][]> {
  if (laneLoads.length === 0) return endCollecting(run)
  const [{ collector }] = run.lanes
  const { atNs, errorNs } = await collector.clock.now()
  const toNs = atNs + endsInNs
  const lostRegions = lostRegionsOf(run.options.world.topology, run.steps.faults)
  if (errorNs > 0n)
    await collector.note(
      'clock-lost',
      "the gateway is unreachable, so the end of the load is timed by the harness's clock",
    )
  return Promise.all(
    laneLoads.map(async ({ lane, plan }) => {
      const areas: AreaLoads = await lane.collector.finish({ plan, untilNs: toNs }, lostRegions)
      return { fromNs: BigInt(plan.startNs), toNs, areas }
    }),
  )
}

/** Leaves the load running after the lock was lost. Uncollected operations count as missing. */
async function leaveLoad(
  run: ExecutionContext,
  laneLoads: readonly LaneLoad[],
): Promise<readonly DrillRecord['load'][]> {
  const nothing = await endCollecting(run)
  if (laneLoads.length === 0) return nothing
  const { atNs: toNs } = await run.lanes[0].collector.clock.now()
  return laneLoads.map(({ lane: { runbook }, plan }) => {
    const left = (area: Area) => ({
      planned: countArrivalsBefore(runbook.topology, plan, area, toNs),
      sent: null,
      reason: 'another command has locked the world',
    })
    const areas = Object.fromEntries(runbook.load.from.map((area) => [area, left(area)]))
    return { fromNs: BigInt(plan.startNs), toNs, areas }
  })
}

/** Runs the rollback steps and returns a check of whether they all succeeded. */
async function rollBack({ options, lanes, steps }: ExecutionContext): Promise<readonly Check[]> {
  const { rollback } = options.loaded.runbook
  if (rollback.length === 0 || options.lost?.aborted === true) return []
  const [{ collector }] = lanes
  // An unreachable clock must not prevent the rollback.
  await collector.note('rollback', `${rollback.length} steps`).catch(() => {})
  const failures = await steps.rollback(options.lost)
  const check = checkFromFailures('rollback', failures, {
    kind: 'liveness',
    passed: `all ${rollback.length} steps completed`,
  })
  if (failures.length > 0) await collector.note('rollback-failed', check.reason).catch(() => {})
  return [check]
}

export function describeInterruption(error: unknown): string {
  const message = messageOf(error)
  return error instanceof Interrupted || error instanceof StepFailed
    ? message
    : `the drill failed unexpectedly: ${message}`
}
