// Determines the fate of an app's database connections from the kernel's view of its sockets.
import type { AppConnections, FailoverMode, HeldState } from '#schema/database-failover.ts'

/** No more than the load that precedes a fault, so that the queries of an app's startup do not count. */
const recentUseMs = 2000

export interface AppSocket {
  readonly inode: string
  readonly isEstablished: boolean
  /** True if it has unacknowledged data, or has received nothing since its last request. */
  readonly isWaiting: boolean
  readonly sentMsAgo: number
  readonly receivedMsAgo: number
  readonly localPort: number
  readonly peerPort: number
}

export interface OwnedSocket extends AppSocket {
  readonly service: string
}

/** Parses the output of `ss -HOtnie`, which omits times of zero. */
export function parseSockets(output: string): readonly AppSocket[] {
  const lines = [...output.matchAll(/^(\S+) +\d+ +(\d+) +\S+:(\d+) +\S+:(\d+).* ino:(\d+).*/gm)]
  return lines.map(([line, state, queued, local, peer, inode]) => {
    const sentMsAgo = Number(/ lastsnd:(\d+)/.exec(line)?.[1] ?? 0)
    const receivedMsAgo = Number(/ lastrcv:(\d+)/.exec(line)?.[1] ?? 0)
    const isWaiting = Number(queued) > 0 || sentMsAgo < receivedMsAgo
    const ports = { localPort: Number(local), peerPort: Number(peer) }
    return { inode: inode!, isEstablished: state === 'ESTAB', isWaiting, sentMsAgo, receivedMsAgo, ...ports }
  })
}

/** Finds the connections that are in both of two successive readings. */
export function findPooled(first: readonly OwnedSocket[], second: readonly AppSocket[]) {
  const pooled = first.filter(({ inode }) => second.some((socket) => socket.inode === inode))
  const used = pooled.filter(({ sentMsAgo }) => sentMsAgo < recentUseMs).length
  return { pooled: pooled.map(({ service, inode }) => ({ service, inode })), used }
}

/** The services that have closed any of their pooled connections. */
export function findDiscarding(
  pooled: ReturnType<typeof findPooled>['pooled'],
  current: readonly AppSocket[],
): string[] {
  const closed = pooled.filter(({ inode }) => current.every((socket) => socket.inode !== inode))
  return [...new Set(closed.map(({ service }) => service))]
}

/** Counts the server's connections from the given ports on which it has answered the last request. */
export function countSpare(atServer: readonly AppSocket[], ports: readonly number[]): number {
  return atServer.filter((socket) => ports.includes(socket.peerPort) && socket.sentMsAgo <= socket.receivedMsAgo).length
}

/** @param old the sockets that were established during the downtime */
export function countHeld(
  mode: FailoverMode,
  old: readonly AppSocket[],
  current: readonly OwnedSocket[],
  backMsAgo: number,
): Omit<AppConnections, 'open' | 'used'> {
  const stateOf = (socket: AppSocket): HeldState | null => {
    if (mode === 'new-address' && !socket.isEstablished) return 'connecting'
    if (!old.some(({ inode }) => inode === socket.inode)) return null
    if (mode === 'read-only') return socket.sentMsAgo < backMsAgo ? 'active' : 'idle'
    return socket.isWaiting ? 'hung' : 'idle'
  }
  const owners = current.flatMap((socket) => {
    const state = stateOf(socket)
    return state === null ? [] : { service: socket.service, state }
  })
  const counts = { hung: 0, active: 0, idle: 0, connecting: 0 }
  for (const { state } of owners) counts[state] += 1
  return { ...counts, owners }
}
