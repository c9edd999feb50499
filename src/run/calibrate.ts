// Measures the load that an app can carry. Each client waits for its response, so the measurement cannot overload it.
import { sum } from '#util/distribution.ts'
import { displayPath } from '#util/files.ts'
import { monitoredServicesOf } from '#extensions/registry.ts'
import { keptFile, readKept, writeKept } from '#evidence/kept.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { canCarry, fitLoad, isSameLoad, minCapacity, sufficientCapacity } from '#plan/load/fit-load.ts'
import type { LoadedRunbook } from '#plan/runbook/validate.ts'
import { appSpeed, type AppSpeed, describeLoweredRate } from '#schema/runbook/calibration.ts'
import { extraRequestsCall } from '#schema/load/operation.ts'
import { longestDefaultTimeoutMs } from '#schema/load/trial.ts'
import type { DrillOptions } from './run-drill.ts'

const round = { forMs: 700, timeoutMs: longestDefaultTimeoutMs }
const warmUpRounds = { min: 3, max: 8 }
/** An app is still warming up while each round is this many times as fast as the best one before. */
const warmUpGain = 1.2
const moreClients = [4, 16, 64]
/** At this multiple of a single client's latency, requests queue, and more clients would add no throughput. */
const saturation = 1.5
/** The time without requests just before the load. The traffic between services in that time counts as idle traffic. */
const quietMs = 2000
const keptName = 'rates'

/**
 * Measures one round. Resolves with null if a request failed, because an error's latency reveals nothing about the
 * capacity.
 */
type Round = (clients: number) => Promise<AppSpeed | null>

async function warmUp(run: Round, enough: number): Promise<AppSpeed | null> {
  let best: AppSpeed | null = null
  for (let count = 1; count <= warmUpRounds.max; count += 1) {
    const speed = await run(1)
    const gain: number = speed === null ? 0 : speed.capacity / (best?.capacity ?? 0)
    if (gain > 1) best = speed
    if ((best?.capacity ?? 0) >= enough || (gain < warmUpGain && count >= warmUpRounds.min)) break
  }
  return best
}

/**
 * Measures the app's speed; null if requests fail. Latency may be due to distance instead of work, so it also tries
 * concurrent requests.
 */
export async function measureSpeed(run: Round, enough: number): Promise<AppSpeed | null> {
  const single = await warmUp(run, enough)
  if (single === null) return null
  let { capacity } = single
  for (const clients of moreClients) {
    const speed = capacity < enough ? await run(clients) : null
    if (speed === null) break
    capacity = Math.max(capacity, speed.capacity)
    if (speed.latencyMs > saturation * single.latencyMs) break
  }
  return { latencyMs: Math.round(single.latencyMs), capacity: Number(capacity.toFixed(1)) }
}

async function runRound({ world, loaded, signal }: DrillOptions, clients: number): Promise<AppSpeed | null> {
  if (signal.aborted) return null
  const { from, reads } = loaded.runbook.load
  const call = extraRequestsCall({ ...round, clients, reads })
  const replies = await Promise.all(from.map((area) => world.gateway.control(`client.${area}`, call)))
  if (replies.some(({ failed }) => failed > 0)) return null
  const latenciesMs = replies.flatMap((reply) => reply.latenciesMs)
  const latencyMs = sum(latenciesMs) / latenciesMs.length
  // Little's law.
  return { latencyMs, capacity: (1000 * clients * from.length) / latencyMs }
}

/**
 * The key under which a measured speed is saved for later runs. It omits the app's code and settings, so that the app
 * gets the same load before and after a fix.
 */
function keyOf(runbook: Runbook): unknown {
  const { topology, load } = runbook
  const { file, requests, writeHosts, regions } = topology
  return [file, requests, writeHosts, regions, load.from, load.reads, sufficientCapacity(runbook)]
}

/** Returns the kept speed if the app can still carry its load, and otherwise a new measurement. Also warms the app up. */
export async function chooseSpeed(run: Round, runbook: Runbook, kept: AppSpeed | undefined): Promise<AppSpeed | null> {
  if (kept === undefined) return measureSpeed(run, sufficientCapacity(runbook))
  const fitted = fitLoad(runbook, kept)
  // By Little's law, this many clients in each area suffice to show that the app is still as fast.
  const clients = Math.ceil((minCapacity(fitted) * kept.latencyMs) / (1000 * runbook.load.from.length)) + 1
  const first = await run(clients)
  if (first !== null && canCarry(fitted, first)) return kept
  const quick = await measureSpeed(run, minCapacity(fitted))
  if (quick === null || canCarry(fitted, quick)) return kept
  // The quick measurement may be too low, because the app is slow just after a start. Confirm it with a full one.
  const full = await measureSpeed(run, sufficientCapacity(runbook))
  if (full === null || canCarry(fitted, full)) return kept
  return isSameLoad(fitted, fitLoad(runbook, full)) ? kept : full
}

/**
 * Whether the traffic of the idle stack must be observed, to distinguish it from the traffic that requests cause. That
 * is unnecessary if the workload writes and the stack is only an app with one database, because the stored keys then
 * prove that requests use the database.
 */
function needsIdleTraffic({ topology }: Runbook): boolean {
  const standbys = Object.values(topology.standbyServices ?? {})
  const isOriginal = ({ service }: Readonly<{ service: string }>): boolean => !standbys.includes(service)
  const services = monitoredServicesOf(topology).filter(isOriginal).length
  const dependencies = topology.dependencies?.filter(isOriginal).length
  return topology.writeHosts === undefined || dependencies !== 1 || services > 2
}

async function observeIdleTraffic({ world, loaded, progress }: DrillOptions): Promise<void> {
  if (needsIdleTraffic(loaded.runbook)) await progress.step('Observe the idle stack', () => world.sleep(quietMs))
}

async function findSpeed(options: DrillOptions): Promise<AppSpeed | null> {
  const { loaded, drillsFolder, progress, signal } = options
  const { runbook } = loaded
  const kept = await readKept(drillsFolder, keptName, keyOf(runbook), appSpeed)
  const title = kept === undefined ? "Measure the app's speed" : 'Check that the app can carry the kept rate'
  const speed = await progress.step(title, () => chooseSpeed((clients) => runRound(options, clients), runbook, kept))
  await observeIdleTraffic(options)
  if (speed === null || signal.aborted) return speed
  if (speed !== kept) await writeKept(drillsFolder, keptName, keyOf(runbook), speed)
  if (kept === undefined) return speed
  const { rate } = fitLoad(runbook, kept).load
  progress.announce?.(
    speed === kept
      ? `keeping the earlier load of ${rate}/s; to measure it again, delete ${displayPath(keptFile(drillsFolder, keptName))}`
      : `the app can no longer carry the earlier load of ${rate}/s, so its speed was measured again`,
  )
  return speed
}

/**
 * Fits the load to the app's speed, unless the user has stated the rate. If requests fail during the measurement, the
 * load is left unchanged, and the drill's own checks report the failures.
 */
export async function calibrate(options: DrillOptions): Promise<LoadedRunbook> {
  const { loaded, progress } = options
  if (loaded.runbook.adjustable === undefined) return loaded
  const speed = options.speed ?? (await findSpeed(options))
  if (speed === null) return loaded
  const runbook = fitLoad(loaded.runbook, speed)
  const lowered = describeLoweredRate(runbook)
  if (lowered !== null) progress.announce?.(`the load is ${lowered}`)
  return { ...loaded, runbook }
}

/**
 * An app that has just been restarted is slow at first, and could fall behind a load that it otherwise carries.
 * `calibrate` warms it up only if it has to measure its speed.
 */
export async function warmUpUnmeasured(options: DrillOptions): Promise<void> {
  const { loaded, progress, speed } = options
  const { runbook } = loaded
  const isMeasured = runbook.adjustable !== undefined && speed === undefined
  if (isMeasured || !runbook.topology.requests?.length) return
  await progress.step('Warm the app up', () =>
    measureSpeed((clients) => runRound(options, clients), sufficientCapacity(runbook)),
  )
  await observeIdleTraffic(options)
}
