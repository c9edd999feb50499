// Determines the fate of an app's database connections from the kernel's view of its sockets.
import type { AppConnections, FailoverMode } from '#protocol/database-failover.ts'

export interface AppSocket {
  /** Both addresses with their ports. */
  readonly id: string
  readonly isEstablished: boolean
  /** True if it has unacknowledged data, or has received nothing since its last request. */
  readonly isWaiting: boolean
  readonly sentMsAgo: number
}

/** Parses the output of `ss -HOtni`, which omits times of zero. */
export function parseSockets(output: string): readonly AppSocket[] {
  return [...output.matchAll(/^(\S+) +\d+ +(\d+) +(\S+) +(\S+).*/gm)].map(([line, state, queued, local, peer]) => {
    const sentMsAgo = Number(/ lastsnd:(\d+)/.exec(line)?.[1] ?? 0)
    const receivedMsAgo = Number(/ lastrcv:(\d+)/.exec(line)?.[1] ?? 0)
    const isWaiting = Number(queued) > 0 || sentMsAgo < receivedMsAgo
    return { id: `${local} ${peer}`, isEstablished: state === 'ESTAB', isWaiting, sentMsAgo }
  })
}

/** @param old the sockets that were established during the downtime */
export function countHeld(
  mode: FailoverMode,
  old: readonly AppSocket[],
  current: readonly AppSocket[],
  backMsAgo: number,
): Omit<AppConnections, 'open'> {
  const counts = { hung: 0, active: 0, idle: 0, connecting: 0 }
  for (const socket of current) {
    if (mode === 'new-address' && !socket.isEstablished) counts.connecting += 1
    if (!old.some(({ id }) => id === socket.id)) continue
    if (mode === 'read-only') counts[socket.sentMsAgo < backMsAgo ? 'active' : 'idle'] += 1
    else counts[socket.isWaiting ? 'hung' : 'idle'] += 1
  }
  return counts
}
