// Who acts on a suspicion, and when: witnesses, the order of candidates, hold-downs.
import type { Region } from '#protocol/sites.ts'
import { isPair } from '#protocol/topology.ts'
import { isFit } from './disks.ts'
import { agentSilenceMs, controllerSilenceMs } from './health.ts'
import { majorityOf, type Settings, timings } from './settings.ts'
import type { State, Suspicion } from './state.ts'

type Held = NonNullable<State['suspicion']>

/** Home first, then the other replicas; last those that only vote, since they would do everything over the WAN. */
export function order({ home, regions, electorate }: Settings): readonly Region[] {
  return [home, ...regions.filter((each) => each !== home), ...electorate.filter((each) => !regions.includes(each))]
}

/**
 * Candidates for a failover away from `old`: home first, then the others; the suspected region's own controller comes last, since
 * it would do everything over the WAN.
 */
export function candidates(settings: Settings, old: Region | null): readonly Region[] {
  const all = order(settings)
  return old === null ? all : [...all.filter((each) => each !== old), old]
}

function isReachable(state: State, region: Region, now: number): boolean {
  return controllerSilenceMs(state, region, now) <= timings.reachableMs
}

function suspects(state: State, region: Region, suspicion: Suspicion): boolean {
  if (region === state.settings.region) return true
  return state.controllers[region]?.heartbeat.suspects.some((each) => each.region === suspicion.region) ?? false
}

/** Regions, this one included, whose controllers are reachable and suspect the same. */
export function witnesses(state: State, suspicion: Suspicion, now: number): readonly Region[] {
  return state.settings.electorate.filter(
    (each) =>
      isReachable(state, each, now) &&
      suspects(state, each, suspicion) &&
      now >= (state.controllers[each]?.votesFromMs ?? now),
  )
}

/** How many candidates stand before this controller: they are reachable, could act, and will have seen the same. */
export function rank(state: State, suspicion: Suspicion, now: number): number {
  const self = state.settings.region
  const sequence = rankOrder(state, suspicion)
  const before = sequence.slice(0, sequence.indexOf(self))
  return before.filter((each) => {
    if (!isReachable(state, each, now)) return false
    // A restarted owner will repair this itself as soon as it can read etcd.
    if (suspicion.rule === 'orphan') return true
    if (!(state.controllers[each]?.heartbeat.etcdReachable ?? false)) return false
    return suspicion.hard || suspects(state, each, suspicion)
  }).length
}

function rankOrder(state: State, suspicion: Suspicion): readonly Region[] {
  const { settings } = state
  if (suspicion.rule !== 'orphan') return candidates(settings, suspicion.region)
  return [suspicion.region, ...order(settings).filter((each) => each !== suspicion.region)]
}

/** Whether this controller may start a move for its suspicion now. */
export function mayAct(state: State, now: number): boolean {
  const { suspicion } = state
  if (suspicion === null || !state.etcdReachable) return false
  if (now < state.notBeforeMs || now - suspicion.sinceMs < holdDownLeft(state, suspicion)) return false
  if (lacksAlone(state, now)) return false
  if (
    !suspicion.hard &&
    !isOwnOrphan(state, suspicion) &&
    witnesses(state, suspicion, now).length < majorityOf(state.settings.electorate.length)
  )
    return false
  const position = rank(state, suspicion, now)
  const step = suspicion.rule === 'orphan' ? timings.orphanMs : timings.staggerMs
  const patienceMs = suspicion.rule === 'region-silent' ? timings.silentMs - timings.witnessMs : 0
  return now - suspicion.sinceMs >= patienceMs + position * step
}

/** Of two nodes the one is not in sight that may hold what the other lacks: an epoch that is taken here would come to nothing. */
function lacksAlone(state: State, now: number): boolean {
  const alone = state.record?.record?.alone ?? null
  return alone !== null && agentSilenceMs(state, alone, now) > timings.witnessMs
}

/**
 * The primary is here, and the other region holds its epoch and is out of touch: of two nodes it may need the holder's word to go on alone.
 * That etcd's majority is on this side is seen by the claim.
 */
export function isOwnOrphan({ record, settings }: State, { rule }: Suspicion): boolean {
  const { primary, owner } = record?.record ?? {}
  const isHeldThere = owner !== undefined && settings.regions.includes(owner)
  return (
    isPair(settings.regions, settings.commit) &&
    rule === 'controller-silent' &&
    primary === settings.region &&
    isHeldThere
  )
}

/** Rest of the hold-down at the time of the suspicion. Hard facts are acted on at once. */
function holdDownLeft(state: State, suspicion: Held): number {
  if (suspicion.hard || state.activeSinceMs === null) return 0
  const hold = suspicion.rule === 'region-silent' ? timings.holdDownMs : timings.softHoldDownMs
  return Math.max(0, state.activeSinceMs + hold - suspicion.sinceMs)
}

/** Regions that could lead a failover away from `primary` now, the first candidate first. */
export function ableCandidates(state: State, primary: Region, now: number): readonly Region[] {
  return order(state.settings).filter((each) => {
    if (each === primary || !state.settings.regions.includes(each)) return false
    if (agentSilenceMs(state, each, now) > timings.reachableMs) return false
    if (each === state.settings.region) return state.etcdReachable
    return isReachable(state, each, now) && (state.controllers[each]?.heartbeat.etcdReachable ?? false)
  })
}

/**
 * Where etcd's leader may live, the best place first: with whoever would lead a failover, so that it costs no election, unless another
 * data set is at home there. Of two regions
 * either may be lost, and the epoch record has to be written for both: so it lives with the witness.
 */
export function leaderPlaces(state: State, primary: Region, now: number): readonly Region[] {
  const { electorate, regions, hasPair, leaderAvoids } = state.settings
  const able = ableCandidates(state, primary, now)
  const avoidance = (each: Region): number => Number(leaderAvoids?.includes(each) === true)
  const places = able.some(avoidance) ? able.toSorted((left, right) => avoidance(left) - avoidance(right)) : able
  if (!hasPair) return places
  const witnessing = electorate.filter(
    (each) =>
      !regions.includes(each) &&
      isReachable(state, each, now) &&
      (each === state.settings.region
        ? state.etcdReachable
        : state.controllers[each]?.heartbeat.etcdReachable === true),
  )
  return [...witnessing, ...places]
}

/**
 * First start: home at once, the others later, once every node waits as a consistent standby. Nothing is lost by waiting, and a node that comes
 * after the first epoch was taken has to be made by a base backup; but one that does not come at all is waited for only so long.
 */
export function mayStartFirst(state: State, now: number): boolean {
  const { standbysReady: ready, settings } = state
  if (ready === null || now < state.notBeforeMs || !state.etcdReachable) return false
  const gatherMs = isFit(state, settings.home) ? timings.firstStartGatherMs : timings.firstStartHomeMs
  const patienceMs = ready.all ? 0 : gatherMs
  return now - ready.sinceMs >= patienceMs + order(settings).indexOf(settings.region) * timings.firstStartStaggerMs
}

export function standbyReadyCount(state: State, now: number): number {
  return state.settings.regions.filter((each) => {
    const view = state.agents[each]
    return (
      view !== undefined &&
      now - view.receivedMs <= timings.reachableMs &&
      view.status.state === 'standby' &&
      isFit(state, each)
    )
  }).length
}
