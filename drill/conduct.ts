// The part of a drill that is under load: the method, the watch for abort conditions beside it, the rollback, and the end of everything that was begun.
import type { Check } from '#protocol/journal.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { LoadPlan } from '#protocol/operation.ts'
import type { Area } from '#protocol/sites.ts'
import { plannedBefore } from '#runtime/arrivals.ts'
import { messageOf } from '#runtime/message-of.ts'
import type { AreaLoads, Collector } from './collector.ts'
import { checkOf } from '#runtime/failure.ts'
import type { LiveDrillFile } from './live-drill.ts'
import { startLoad } from './load.ts'
import { planFor } from '#runbook/load-plan.ts'
import type { DrillRecord } from '#measure/record/record.ts'
import type { Progress } from './progress.ts'
import { StepFailed, type Steps } from './steps.ts'
import type { AbortWatch } from './abort-watch.ts'
import { Interrupted } from '#runtime/wait.ts'

/** Every client learns in time of the beginning, and of the end. */
const beginsInNs = 300_000_000n
const endsInNs = 500_000_000n

/** One data set of a drill: the world as that one sees it, and what is collected of it. */
export interface Lane {
  readonly world: RunningWorld
  /** With its share of the load. */
  readonly runbook: Runbook
  readonly collector: Collector
  readonly abortWatch: AbortWatch
  /** Filled in once it is known. */
  readonly load: { beganNs: bigint }
}

export interface Conducted {
  readonly options: {
    readonly loaded: { readonly runbook: Runbook }
    readonly progress: Progress
    readonly seed: number
    /** Aborted once somebody else has the world: what there is in it may be his by then. */
    readonly lost?: AbortSignal | undefined
  }
  readonly drill: string
  /** The first one's collector hears of all that the harness does. */
  readonly lanes: readonly [Lane, ...Lane[]]
  readonly steps: Steps
  readonly live: LiveDrillFile
}

export interface Conduct {
  /** Of each data set, as are the checks of its abort conditions. */
  readonly loads: readonly DrillRecord['load'][]
  readonly abortChecks: readonly (readonly Check[])[]
  readonly checks: readonly Check[]
  readonly interruption: string | null
}

/** Each data set has load of its own: other moments, the same rate. */
export function seedOf(seed: number, place: number): number {
  return (seed + place) % 2 ** 31
}

interface Loaded {
  readonly lane: Lane
  readonly plan: LoadPlan
}

/** Whatever happens on the way: the rollback is run, the faults are healed and the load is ended, unless the world is somebody else's. */
export async function conduct(run: Conducted): Promise<Conduct> {
  const { options, drill, lanes, steps, live } = run
  const { loaded, progress, seed } = options
  const { load } = loaded.runbook
  const [{ collector }] = lanes
  const checks: Check[] = []
  let interruption: string | null = null
  let under: readonly Loaded[] = []
  let ended: readonly DrillRecord['load'][] = []
  try {
    await steps.startWatching()
    const fromNs = (await collector.clock.ask()) + beginsInNs
    under = lanes.map((lane, place) => ({ lane, plan: planFor(lane.runbook, drill, seedOf(seed, place), fromNs) }))
    for (const { lane, plan } of under) lane.collector.loadBegins(plan)
    await Promise.all(under.map(({ lane, plan }) => startLoad(lane.world, lane.runbook.load.from, plan)))
    for (const lane of lanes) lane.load.beganNs = fromNs
    const of = lanes.length > 1 && lanes[0].runbook.load.rate === load.rate ? ' of each data set' : ''
    await collector.note('load', `${load.rate} operations per second${of} from ${load.from.join(', ')}, seed ${seed}`)
    for (const { abortWatch } of lanes) abortWatch.start()
    await steps.method()
  } catch (error) {
    interruption = whyEnded(error)
  } finally {
    await Promise.all(lanes.map(({ abortWatch }) => abortWatch.stop()))
    live.rollingBack()
    checks.push(...(await rollBack(run)))
    await progress.step('Heal and end the load', async (note) => {
      if (options.lost?.aborted === true) {
        ended = await leaveLoad(run, under)
        return note('left as it is: somebody else has the world')
      }
      const resisting = await steps.healRest(note)
      if (resisting.length > 0) interruption = [interruption, ...resisting].filter((each) => each !== null).join('; ')
      await steps.ordersAnswered()
      ended = await endLoad(run, under)
      for (const each of ended.flatMap((one) => Object.values(one?.areas ?? {})))
        if (each.reason !== null) note(each.reason)
    })
    checks.push(await steps.stopWatching())
    live.checking()
  }
  return { loads: ended, abortChecks: lanes.map(({ abortWatch }) => abortWatch.checks()), checks, interruption }
}

/** Without a plan only the collecting ends. */
async function endCollecting({ lanes }: Conducted): Promise<readonly DrillRecord['load'][]> {
  await Promise.all(lanes.map(({ collector }) => collector.finish(null)))
  return lanes.map(() => null)
}

/** Ends the load at one instant, the same for every area and data set. */
async function endLoad(run: Conducted, under: readonly Loaded[]): Promise<readonly DrillRecord['load'][]> {
  if (under.length === 0) return endCollecting(run)
  const [{ collector }] = run.lanes
  const { atNs, errorNs } = await collector.clock.now()
  const toNs = atNs + endsInNs
  if (errorNs > 0n) await collector.note('clock-lost', "the gateway is gone: the load ends by the harness's own clock")
  return Promise.all(
    under.map(async ({ lane, plan }) => {
      const areas: AreaLoads = await lane.collector.finish({ plan, untilNs: toNs })
      return { fromNs: BigInt(plan.startNs), toNs, areas }
    }),
  )
}

/** The load runs on in somebody else's hands: what was not collected by now is missing. */
async function leaveLoad(run: Conducted, under: readonly Loaded[]): Promise<readonly DrillRecord['load'][]> {
  const nothing = await endCollecting(run)
  if (under.length === 0) return nothing
  const { atNs: toNs } = await run.lanes[0].collector.clock.now()
  return under.map(({ lane: { world, runbook }, plan }) => {
    const left = (area: Area) => ({
      planned: plannedBefore(world.topology, plan, area, toNs),
      sent: null,
      reason: 'somebody else has the world',
    })
    const areas = Object.fromEntries(runbook.load.from.map((area) => [area, left(area)]))
    return { fromNs: BigInt(plan.startNs), toNs, areas }
  })
}

/** Always runs, and says whether all of it was done. */
async function rollBack({ options, lanes, steps }: Conducted): Promise<readonly Check[]> {
  const { rollback } = options.loaded.runbook
  if (rollback.length === 0 || options.lost?.aborted === true) return []
  const [{ collector }] = lanes
  // The clock may be what is broken.
  await collector.note('rollback', `${rollback.length} steps`).catch(() => {})
  const failures = await steps.rollback(options.lost)
  const check = checkOf('rollback', failures, { passed: `all ${rollback.length} steps were done` })
  if (failures.length > 0) await collector.note('rollback-failed', check.reason).catch(() => {})
  return [check]
}

export function whyEnded(error: unknown): string {
  const message = messageOf(error)
  return error instanceof Interrupted || error instanceof StepFailed ? message : `the drill broke: ${message}`
}
