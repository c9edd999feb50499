// What a controller tells of itself and finds out by itself, from its state.
import type { ReceivedController } from './inputs.ts'
import { tellWal } from './primary-wal.ts'
import { timings } from './settings.ts'
import { knownEpoch, ownEpoch, type State } from './state.ts'

export function heartbeatOf(state: State, now: number): ReceivedController {
  const { settings, suspicion } = state
  return {
    region: settings.region,
    incarnation: settings.incarnation,
    lateMs: Math.round(state.lateMs),
    sentMs: Math.round(now),
    epoch: knownEpoch(state),
    holdsEpoch: ownEpoch(state) !== null,
    etcdReachable: state.etcdReachable,
    suspects: suspicion === null ? [] : [{ region: suspicion.region, why: suspicion.why }],
    lastPrimary: tellWal(state, now),
    local: state.local,
  }
}

/** The own region's Postgres, as its agent says. */
export function isPostgresWell(state: State, now: number): boolean {
  const agent = state.agents[state.settings.region]
  return agent !== undefined && now - agent.receivedMs <= timings.reachableMs && agent.status.responsive
}
