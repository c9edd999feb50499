// Measures the load that an app can carry. Each client waits for its response, so the measurement cannot overload it.
import { sum } from '#util/distribution.ts'
import { fitLoad, sufficientCapacity } from '#plan/load/fit-load.ts'
import type { LoadedRunbook } from '#plan/runbook/validate.ts'
import { type AppSpeed, describeLoweredRate } from '#schema/runbook/calibration.ts'
import { extraRequestsCall } from '#schema/load/operation.ts'
import { longestDefaultTimeoutMs } from '#schema/load/trial.ts'
import type { DrillOptions } from './run-drill.ts'

const round = { forMs: 700, timeoutMs: longestDefaultTimeoutMs }
const warmUpRounds = { min: 3, max: 8 }
/** An app is still warming up while each round is this much faster than the best one before. */
const warmUpGain = 1.2
const moreClients = [4, 16, 64]
/** At this multiple of the single latency, requests queue, and more clients would add no throughput. */
const saturation = 1.5
/** The traffic just before the load counts as that of an idle stack. */
const quietMs = 2000

/** Resolves with null if a request failed, because an error's latency says nothing about the capacity. */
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

/** Latency may be due to distance instead of work, so it also tries concurrent requests. Null if requests fail. */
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

/** Keeps a rate that the user has stated. If requests fail, the drill's own checks report that. */
export async function calibrate(options: DrillOptions): Promise<LoadedRunbook> {
  const { loaded, progress } = options
  if (loaded.runbook.adjustable === undefined) return loaded
  const measure = () => measureSpeed((clients) => runRound(options, clients), sufficientCapacity(loaded.runbook))
  const speed = options.speed ?? (await progress.step("Measure the app's speed", measure))
  if (options.speed === undefined) await options.world.sleep(quietMs)
  if (speed === null) return loaded
  const runbook = fitLoad(loaded.runbook, speed)
  const lowered = describeLoweredRate(runbook)
  if (lowered !== null) progress.announce?.(`the load is ${lowered}`)
  return { ...loaded, runbook }
}
