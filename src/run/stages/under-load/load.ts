// Starts the load. Its teardown heals the faults, waits for the verdict and ends the load.
import { lostRegionsOf } from '#chaos/affected-regions.ts'
import type { Note } from '#extensions/progress.ts'
import type { Collector } from '#observe/collector.ts'
import { trackTables } from '#observe/requests/search-tables.ts'
import { type EffectMonitor, monitorEffects } from '#observe/writes/effect-monitor.ts'
import { monitorPaths, type PathMonitor } from '#observe/writes/path-monitor.ts'
import { createLoadPlan } from '#plan/load/load-plan.ts'
import { needsIdleStart } from '#plan/runbook/store-cases.ts'
import { idleBeforeLoadMs } from '#schema/faults/database-failover.ts'
import type { FaultRecord } from '#schema/journal/journal.ts'
import { noOverrides } from '#schema/steering/commands.ts'
import { keyPrefixOf } from '#util/keys.ts'
import { hasPods } from '#world/registry.ts'
import type { ExecutionContext } from '../../context.ts'
import { describeInterruption, type Outcome, type Stage } from './stage.ts'

/** Lead times that let every client receive the start and end times before they occur. */
const beginsInNs = 300_000_000n
const endsInNs = 300_000_000n

/** The observations of the writes. They begin between the marker keys and the load, and can interrupt the drill. */
interface WriteMonitors {
  readonly effects: EffectMonitor | undefined
  readonly paths: PathMonitor | undefined
}

export const loadGeneration: Stage = (run, outcome) => {
  const { options, collector, steps, signal } = run
  const { world, progress } = options
  const source = { world, clock: collector.clock, load: collector.loads[0], faults: () => steps.faults, signal }
  const writes = { effects: monitorEffects(source), paths: monitorPaths(source, progress) }
  steps.judge.observeWrites(writes.effects, writes.paths)
  // The interim results of the lookups during the load must not enter the record. Only the lookups after it count.
  Object.assign(outcome.evidence, { effects: undefined, paths: undefined })
  return {
    async setUp() {
      await beginLoad(run, writes)
      for (const observed of run.observations) await observed.onLoadStarted?.()
    },
    async tearDown() {
      using _effects = writes.effects
      using _paths = writes.paths
      await progress.step('Heal and end the load', (note) =>
        options.lost?.aborted === true ? leaveLoad(collector, note) : healAndEndLoad(run, writes, outcome, note),
      )
    },
  }
}

async function beginLoad(
  { options, drill, collector }: ExecutionContext,
  { effects, paths }: WriteMonitors,
): Promise<void> {
  const { loads } = collector
  await trackTables(options.world, keyPrefixOf(drill))
  if (needsIdleStart(options.loaded.runbook)) await options.world.sleep(idleBeforeLoadMs)
  await Promise.all([
    collector.cpuWait.start(options.cpuMonitor),
    ...loads.map((load) => load.writeMarkers(drill, options.case?.earlierWrites)),
  ])
  await effects?.start(drill)
  await paths?.start()
  const fromNs = (await collector.clock.query()) + beginsInNs
  await Promise.all(loads.map((load) => load.start(createLoadPlan(load.runbook, drill, load.seed, fromNs))))
  const { rate, ramp, from } = options.loaded.runbook.load
  const scope = loads.length > 1 && loads[0].runbook.load.rate === rate ? ' per data set' : ''
  const rates = ramp ? `${ramp.from} ramping to ${rate}` : rate
  await collector.note('load', `${rates} operations per second${scope} from ${from.join(', ')}, seed ${loads[0].seed}`)
}

async function healAndEndLoad(
  run: ExecutionContext,
  { effects, paths }: WriteMonitors,
  { evidence, interruptions }: Outcome,
  note: Note,
): Promise<void> {
  const { collector, steps } = run
  const isOnCourse = (): boolean => interruptions.length === 0
  const canRead = (): boolean => !run.signal.aborted && collector.loads[0].hasStarted
  const interrupt = (error: unknown) => void interruptions.push(describeInterruption(error))
  if (isOnCourse()) await steps.survivors.readNow()
  const failover = isOnCourse() ? steps.liveFaults.failover : undefined
  const heal = async (isKept?: (fault: FaultRecord) => boolean): Promise<void> => {
    // Do not repeat an error that a failed `heal` step has already reported.
    for (const error of await steps.liveFaults.healRest(note, isKept))
      if (!interruptions.some((reason) => reason.endsWith(error))) interruptions.push(error)
  }
  await heal(({ permanent, id }) => permanent === true || id === failover?.id)
  await steps.waitForCommands()
  try {
    if (isOnCourse()) await steps.waitForVerdict(note)
    if (canRead()) await steps.judge.completeEvidence()
  } catch (error) {
    interrupt(error)
  }
  try {
    await endLoad(run)
    await paths?.stop()
    if (isOnCourse()) evidence.effects = await effects?.finish(note).catch(interrupt)
    if (isOnCourse()) evidence.paths = await paths?.finish(note).catch(interrupt)
    // An observer may pause a service to read its files.
    using _stops = hasPods(run.options.world.topology) ? steps.liveFaults.expectStops(run.collector.clock) : undefined
    if (canRead()) await steps.judge.readAfterLoad()
  } finally {
    if (failover !== undefined) await heal()
  }
  // The traffic overrides are removed only now, so that the returning traffic is not measured.
  await steps.syncTraffic(note, noOverrides)
  for (const { reason } of collector.loads.flatMap(({ result }) => Object.values(result?.areas ?? {})))
    if (reason !== null) note(reason)
}

/** Ends the load at one instant, the same for every area and data set. */
async function endLoad({ options, collector, steps }: ExecutionContext): Promise<void> {
  if (!collector.loads[0].hasStarted) return collector.finish()
  const { atNs, errorNs } = await collector.clock.now()
  if (errorNs > 0n)
    await collector.note(
      'clock-lost',
      "the gateway is unreachable, so the end of the load is timed by the harness's clock",
    )
  await Promise.all(collector.loads.map((load) => load.end(atNs + endsInNs)))
  await collector.finish(lostRegionsOf(options.world.topology, steps.faults))
}

/** The faults and the load may belong to the new owner of the world, so they are not touched. */
async function leaveLoad(collector: Collector, note: Note): Promise<void> {
  const reason = 'another command has locked the world'
  await collector.finish()
  if (collector.loads[0].hasStarted) {
    const { atNs } = await collector.clock.now()
    for (const load of collector.loads) load.abandon(atNs, reason)
  }
  note(`skipped: ${reason}`)
}
