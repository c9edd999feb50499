// commit: async: where the last primary's WAL was, and when, from its own heartbeats and from what other controllers heard of it: a
// link that is down between two regions must not make a loss look small.
import type { ControllerHeartbeat } from '#protocol/heartbeat.ts'
import type { Region } from '#protocol/sites.ts'
import { comparePositions } from '../../agent/core/history.ts'
import type { ReceivedWal, State } from './state.ts'

/** How long positions are remembered, and how dense. */
const keepMs = 120_000
const sampleMs = 100

type Known = Pick<State, 'heardWal' | 'primaryWal'>

/** What the node itself says. */
export function hearWal({ heardWal, primaryWal }: State, received: ReceivedWal): Known {
  return {
    heardWal: saysMore(received, heardWal ?? undefined) ? received : heardWal,
    primaryWal: remember(primaryWal, received),
  }
}

/** What another controller has heard. It is told as what that one heard itself: what goes round would never grow old. */
export function learnWal({ heardWal, primaryWal }: State, received: ReceivedWal): Known {
  return { heardWal, primaryWal: remember(primaryWal, received) }
}

function remember(known: State['primaryWal'], received: ReceivedWal): State['primaryWal'] {
  const [before, last] = known.slice(-2)
  if (!saysMore(received, last)) return known
  // The latest is always kept: it is where the loss ends.
  const isOneNode = last?.region === received.region && before?.region === received.region
  if (isOneNode && last.receivedMs - before.receivedMs < sampleMs) return known.toSpliced(-1, 1, received)
  const isOld = known[0] !== undefined && received.receivedMs - known[0].receivedMs > keepMs
  return (isOld ? known.slice(1) : known).concat([received])
}

/** A node that was rewound since says less than it had written, and others may tell what is known here. */
function saysMore(received: ReceivedWal, last: ReceivedWal | undefined): boolean {
  if (last?.region !== received.region) return true
  const order = comparePositions(received, last)
  return order > 0 || (order === 0 && received.earliestMs > last.earliestMs)
}

export function tellWal({ heardWal, agents }: State, now: number): ControllerHeartbeat['lastPrimary'] {
  if (heardWal === null) return null
  const { region, epoch, lsn, receivedMs, earliestMs } = heardWal
  const primaryAtMs = agents[region]?.primaryAtMs ?? null
  return {
    region,
    epoch,
    lsn,
    receivedMsAgo: now - receivedMs,
    earliestMsAgo: now - earliestMs,
    primaryMsAgo: primaryAtMs === null ? null : now - primaryAtMs,
  }
}

/** When another controller last heard that `region` is primary; none: no controller that was heard here has. */
export function toldPrimaryMs({ controllers }: State, region: Region): readonly number[] {
  return Object.values(controllers).flatMap((view) => {
    const told = view?.heartbeat.lastPrimary
    return told?.region === region && told.primaryMsAgo !== null ? [view!.receivedMs - told.primaryMsAgo] : []
  })
}
