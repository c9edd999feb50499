// Suspicion: who looks dead or unwell from here. Fast, and allowed to be wrong; safety never rests on it.
import { entriesOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { patterns } from '#protocol/patterns/patterns.ts'
import { isPair } from '#protocol/topology.ts'
import type { EpochRecord } from '#protocol/epoch.ts'
import { graceMs } from './lifeguard.ts'
import { toldPrimaryMs } from './primary-wal.ts'
import { rounds, timings } from './settings.ts'
import type { AgentView, State, Suspicion } from './state.ts'

/** How long the agent of `region` has sent no heartbeat, ms. Without any it counts from the end of the startup grace. */
export function agentSilenceMs(state: State, region: Region, now: number): number {
  return now - (state.agents[region]?.receivedMs ?? state.startedMs + timings.startupGraceMs)
}

export function controllerSilenceMs(state: State, region: Region, now: number): number {
  if (region === state.settings.region) return 0
  return now - (state.controllers[region]?.receivedMs ?? state.startedMs + timings.startupGraceMs)
}

/**
 * How long an input may have waited because this process stalled, now or in the last second, ms.
 * @param tickMs the longest time between ticks that is not a stall
 */
export function waitedMs({ lateMs, tickedMs }: State, now: number, tickMs: number = rounds.tickMs): number {
  return Math.max(lateMs, now - tickedMs - tickMs)
}

/** The part of a silence that CPU starvation, here or in `region`, can explain. */
function excusedMs(state: State, region: Region, now: number): number {
  return waitedMs(state, now, rounds.heartbeatMs) + graceMs(state, region, now)
}

/**
 * Up to when a loss is measured: now, or, if the old primary is silent or is none any more, when it was last heard to be one, here or
 * by another controller.
 * By the time since then the loss window would grow, though nobody lags more.
 */
export function suspectableMs(state: State, region: Region | null, now: number): number {
  if (region === null) return now
  const view = state.agents[region]
  const silence = agentSilenceMs(state, region, now)
  const isSilent = silence > timings.reachableMs
  if (view?.status.state === 'primary' && !isSilent) return now
  const heardMs = [view?.primaryAtMs ?? [], toldPrimaryMs(state, region)].flat()
  if (heardMs.length > 0) return Math.max(...heardMs)
  return isSilent ? now - silence : now
}

/** What this controller suspects of the region that writes now, by the rules of docs/explanation/protocol.md; null if nothing. */
export function suspect(state: State, now: number): Suspicion | null {
  const record = state.record?.record ?? null
  if (record === null || state.move !== null) return null
  if (record.state === 'claimed' || record.primary === null) return suspectOwner(state, record, now)
  const primary = record.primary
  return (
    suspectSilence(state, primary, now) ??
    suspectPostgres(state, primary, record.epoch, now) ??
    suspectOwner(state, record, now) ??
    suspectUnwell(state, primary, now)
  )
}

function suspectSilence(state: State, primary: Region, now: number): Suspicion | null {
  const agent = agentSilenceMs(state, primary, now) - excusedMs(state, primary, now)
  const controller = controllerSilenceMs(state, primary, now) - excusedMs(state, primary, now)
  if (agent > timings.witnessMs && controller > timings.witnessMs) {
    const shortest = Math.round(Math.min(agent, controller))
    const why = `neither controller nor agent of ${primary} has sent a heartbeat for ${shortest} ms`
    return { region: primary, why, rule: 'region-silent', hard: false }
  }
  if (agent > timings.agentSilentMs) {
    const why = `the agent of ${primary} has sent no heartbeat for ${Math.round(agent)} ms`
    return { region: primary, why, rule: 'agent-silent', hard: false }
  }
  return null
}

function suspectPostgres(state: State, primary: Region, epoch: number, now: number): Suspicion | null {
  const view = state.agents[primary]
  if (view === undefined || view.status.promised > epoch) return null
  const { status } = view
  const down = status.state === 'crashed' || status.state === 'stopped'
  if (down || deposed(view, now)) {
    const why = `the agent of ${primary} says that its Postgres is ${status.state}`
    return { region: primary, why, rule: 'postgres-down', hard: true }
  }
  return null
}

function deposed(view: AgentView, now: number): boolean {
  return view.notPrimarySinceMs !== null && now - view.notPrimarySinceMs > timings.deposedMs
}

/** The owner of the epoch is gone, or runs without holding it (it restarted: no amnesia). */
function suspectOwner(state: State, record: EpochRecord, now: number): Suspicion | null {
  const { owner } = record
  if (owner === state.settings.region) {
    if (state.hold !== null || state.move !== null) return null
    const isOwnRun = record.incarnation === state.settings.incarnation
    const taker = isOwnRun ? 'this controller, which does not carry it any more' : 'an earlier run of this controller'
    const why = `epoch ${record.epoch} was taken by ${taker}`
    return { region: owner, why, rule: 'orphan', hard: true }
  }
  const silence = controllerSilenceMs(state, owner, now) - excusedMs(state, owner, now)
  const isFirstStart = record.epoch === 1 && record.state === 'claimed'
  if (silence > (isFirstStart ? timings.firstStartHomeMs : timings.controllerSilentMs)) {
    const why = `the controller of ${owner}, which owns epoch ${record.epoch}, has sent no heartbeat for ${Math.round(silence)} ms`
    return { region: owner, why, rule: 'controller-silent', hard: false }
  }
  const view = state.controllers[owner]
  if (view === undefined) return null
  const deaf = suspectDeaf(state, owner, record, now)
  if (deaf !== null) return deaf
  const dropped =
    view.heartbeat.incarnation === record.incarnation &&
    view.heartbeat.epoch === record.epoch &&
    !view.heartbeat.holdsEpoch
  if (view.heartbeat.incarnation !== record.incarnation || dropped) {
    const why = `the controller of ${owner} runs, but does not hold epoch ${record.epoch} in this run`
    return { region: owner, why, rule: 'orphan', hard: true }
  }
  return null
}

/**
 * Two regions, and a link that is cut one way: the holder of the epoch hears nothing of the primary here, and nobody else misses it. So it
 * won't say that the primary may commit alone.
 */
function suspectDeaf(state: State, owner: Region, { primary, epoch }: EpochRecord, now: number): Suspicion | null {
  const { regions, commit, region } = state.settings
  if (!isPair(regions, commit) || primary !== region) return null
  const missing = entriesOf(state.controllers).filter(([, view]) => view?.suspectsUsSinceMs != null)
  const [first] = missing
  const deafMs = now - (first?.[1]?.suspectsUsSinceMs ?? now)
  if (missing.length !== 1 || first?.[0] !== owner || deafMs <= timings.controllerSilentMs) return null
  const why = `the controller of ${owner}, which owns epoch ${epoch}, has heard nothing from here for ${Math.round(deafMs)} ms`
  return { region: owner, why, rule: 'controller-silent', hard: false }
}

function suspectUnwell(state: State, primary: Region, now: number): Suspicion | null {
  const since = state.agents[primary]?.unresponsiveSinceMs ?? null
  if (since !== null && now - since - excusedMs(state, primary, now) > timings.unwellMs) {
    const why = `Postgres of ${primary} has not answered its agent for ${Math.round(now - since)} ms`
    return { region: primary, why, rule: 'unwell', hard: false }
  }
  const appDown = state.controllers[primary]?.appDownSinceMs ?? null
  if (
    appDown !== null &&
    isAppToBlame(state, appDown) &&
    now - appDown - excusedMs(state, primary, now) > timings.unwellMs
  ) {
    const why = `the app of ${primary} has not been alive for ${Math.round(now - appDown)} ms`
    return { region: primary, why, rule: 'unwell', hard: false }
  }
  return null
}

/** Whether an app that has been down since then speaks against its region. */
function isAppToBlame({ settings, local, activeSinceMs }: State, downSinceMs: number): boolean {
  // The standbys have no app to judge by. One that was down before its region took over has not been started yet: no other would be.
  if (patterns[settings.pattern].standby?.stopped.includes('app') === true)
    return activeSinceMs !== null && downSinceMs > activeSinceMs
  // Where no app runs at all the cause is elsewhere; a witness has none to judge by.
  return local.app || !settings.regions.includes(settings.region)
}
