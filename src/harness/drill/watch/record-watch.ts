// Records a watch: a load without steps. Everything goes to its folder, from which `finishWatch` makes the report.
import { rename, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { type DrillRecord, emptyFinalReads } from '#harness/measure/record.ts'
import { policy } from '#harness/policy.ts'
import type { DrillFolder, DrillLines } from '#harness/record/drill-folder.ts'
import { describeEnvironment } from '#harness/record/environment.ts'
import { recordText } from '#harness/record/record-files.ts'
import { withStackFacts } from '#harness/record/stack-facts.ts'
import { dataSetsOf } from '#harness/registry.ts'
import { createLoadPlan } from '#harness/runbook/load-plan.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Runbook } from '#schema/runbook.ts'
import { monotonicNs } from '#util/clock.ts'
import { messageOf } from '#util/errors.ts'
import { pause, pollFor } from '#util/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { Collector } from '../collect/collector.ts'
import type { DataSetLoad } from '../collect/data-set-load.ts'
import { EndpointWatch } from '../monitors/endpoint-watch.ts'
import { StallWatch } from '../monitors/stall-watch.ts'

export interface WatchOptions {
  readonly world: RunningWorld
  /** Its only step is a hold, which limits the duration. */
  readonly runbook: Runbook
  readonly folder: DrillFolder
  readonly command: string
  readonly operator?: string | undefined
  /** Writes to the folder, and may display the lines too. */
  readonly files: DrillLines
  /** Called once the folder has a record that can be finished. */
  readonly onResumable: () => void
  /** Ends the watch normally. */
  readonly signal: AbortSignal
}

const seed = 1
const checkpointMs = 1000
/** Lets the client receive the start or the end of the load before it occurs. */
const leadNs = 200_000_000n
/** Older operations are only on disk. */
const retainedNs = 10_000_000_000n
const settleWithinMs = 10_000

/** Whether the latest operations fill a good window, without which a recent recovery could not be measured. */
function isSettled(load: DataSetLoad): boolean {
  const {
    load: { rate },
    'steady-state-hypothesis': { p99 },
  } = load.runbook
  const count = Math.max(policy.minWindowOperations + 1, Math.ceil((rate * policy.windowMs) / 1000))
  const latest = load.endedSince(0n).slice(-count)
  const areGood = latest.every(
    ({ outcome, intendedNs, doneNs }) => outcome === 'ok' && sinceMs(BigInt(intendedNs), doneNs) <= p99,
  )
  return areGood && sinceMs(BigInt(latest.at(-1)?.doneNs ?? 0), monotonicNs()) < p99 + 1000 / rate
}

/** The record as a kill would leave it. Its load has no areas, because the end is not known. */
async function initialRecord(options: WatchOptions, load: DataSetLoad, originNs: bigint): Promise<DrillRecord> {
  const { world, runbook, folder, command, operator } = options
  const { atNs, wallMs } = await world.wan.readClocks()
  return withStackFacts({
    drill: basename(folder.path),
    runbookName: 'watch',
    runbook,
    command,
    seed,
    dataSet: load.dataSet.name,
    world: world.name,
    startedAt: new Date(wallMs - sinceMs(originNs, atNs)).toISOString(),
    environment: await describeEnvironment(world, operator),
    originNs,
    endNs: originNs,
    load: { fromNs: monotonicNs() + leadNs, toNs: originNs, areas: {} },
    markers: load.markers,
    interruption: 'the watch was killed, so its last seconds and any later outage were not recorded',
    finalReads: emptyFinalReads,
    epochBefore: null,
    wanBytes: null,
    operations: [],
    events: [],
    samples: [],
    logs: [],
    logSources: [],
    stalls: [],
    faults: [],
    steps: [],
    exports: [],
    eventErrors: [],
    evidence: {},
  })
}

/** @throws Error if the folder cannot be written or the load client ends; what was recorded can still be finished */
export async function recordWatch(options: WatchOptions): Promise<void> {
  const { world, runbook, folder, files } = options
  const [drill, file, originNs] = [basename(folder.path), join(folder.path, 'record.json'), monotonicNs()]
  const collector = new Collector(world, [{ dataSet: dataSetsOf(world.topology)[0], runbook, seed }], files, (text) =>
    world.redact(text),
  )
  const [load] = collector.loads
  await load.writeMarkers(drill)
  const record = await initialRecord(options, load, originNs)
  const stalls = new StallWatch(collector.clock)
  using endpoints = new EndpointWatch(world, collector)
  async function save(changes: Partial<DrillRecord> = {}): Promise<void> {
    const current = { ...record, endNs: monotonicNs(), stalls: [...stalls.spans(), ...endpoints.offline], ...changes }
    await writeFile(`${file}.new`, recordText(current), { flush: true })
    await rename(`${file}.new`, file)
  }
  await load.start(createLoadPlan(runbook, drill, seed, record.load!.fromNs))
  collector.start(originNs, true)
  stalls.start()
  try {
    await save()
    options.onResumable()
    const signal = AbortSignal.any([options.signal, folder.broken])
    while (!signal.aborted && sinceMs(load.fromNs, monotonicNs()) < runbook.method[0]!.hold!) {
      await save()
      await collector.clock.query().catch((error: unknown) => {
        if (/ECONNREFUSED/.test(messageOf(error))) throw new Error('the load client has ended', { cause: error })
      })
      collector.forget(monotonicNs() - retainedNs)
      await pause(checkpointMs, signal).catch(() => {})
    }
    await pollFor(() => collector.catchUp().then(() => isSettled(load)), settleWithinMs)
    await load.end(monotonicNs() + leadNs)
  } finally {
    await Promise.all([stalls.stop(), collector.finish([], 0)])
    endpoints[Symbol.dispose]()
  }
  await folder.close()
  await save({ load: load.result, interruption: null })
}
