// Puts commits in doubt before an emulated failover (contributing/fault-injection.md#commits-in-doubt).
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClientSession, CommitGate } from '#databases/database.ts'
import { type DroppedReplies, type DropRequest, failoverPorts } from '#schema/faults/database-failover.ts'

/**
 * For this long after the first commit arrives, further commits can be chosen to lose their reply, and the app's pool
 * has time to open more connections.
 */
const windowMs = 400
/** How long to wait for a commit whose reply can be dropped, before giving up. */
const maxWaitMs = 1500
const pollMs = 5
/** Outlasts the 40 ms for which Linux delays an acknowledgment in the hope of sending it with the reply. */
const delayedAckMs = 80
/**
 * The most replies that one database client loses. A request may commit several times, so the three replies are dropped
 * after letting 0, 1 and 2 commits pass, in order to hit different commits of a request.
 */
const maxPerClient = 3
/** With `keepsIdle`, at most one in this many of a client's connections loses a reply. */
const connectionsPerDrop = 3

/** Tells the store's pod to drop the packets of the connection from this port. See src/containers/pod/firedrill-database. */
export async function muteConnection(host: string, port: number): Promise<void> {
  await using socket = createSocket('udp4')
  await once(socket.bind(failoverPorts.admin), 'listening')
  await new Promise<void>((resolve, reject) =>
    socket.send('mute', port, host, (error) => (error ? reject(error) : resolve())),
  )
}

/**
 * Releases the commits that `gate` blocks, one round at a time. Before each round, it drops the packets of ("mutes")
 * some of the waiting connections, so that their commits succeed but the replies are lost.
 * @param elapsedMs returns the time since the request began
 */
export async function dropReplies(
  gate: CommitGate,
  mute: (port: number) => Promise<void>,
  { keepsIdle, keepsWorker, firstSkip }: DropRequest,
  elapsedMs: () => number,
): Promise<DroppedReplies> {
  const muted: ClientSession[] = []
  /** By client address, the commits that have passed since the last dropped reply. */
  const skipped = new Map<string, number>()
  let intact: readonly ClientSession[] = []
  let quietMs = elapsedMs()
  let windowEndMs = Infinity

  function choose({ address, endsTransaction }: ClientSession): 'mute' | 'pass' | 'wait' {
    const dropped = muted.filter((session) => session.address === address).length
    const open = new Set([...intact, ...muted].filter((session) => session.address === address)).size
    if (dropped === maxPerClient) return 'pass'
    const isDue = (skipped.get(address) ?? 0) >= (firstSkip + dropped) % maxPerClient || elapsedMs() > windowEndMs
    if (!isDue) return 'pass'
    if (!keepsIdle) return keepsWorker && endsTransaction && open < dropped + 2 ? 'wait' : 'mute'
    if (open >= (dropped + 1) * connectionsPerDrop) return 'mute'
    // The client has too few connections. Keeping its commits waiting makes its pool open more.
    return dropped === 0 ? 'wait' : 'pass'
  }

  for (let endMs = elapsedMs() + maxWaitMs; elapsedMs() < endMs; await sleep(pollMs)) {
    const listedMs = elapsedMs()
    intact = (await gate.list()).filter(({ port }) => muted.every((session) => session.port !== port))
    const waiting = intact.filter(({ commits }) => commits > 0)
    if (waiting.length > 0) windowEndMs = Math.min(windowEndMs, listedMs + windowMs)
    if (windowEndMs === Infinity) quietMs = listedMs
    if (waiting.length > 0 && waiting.every((session) => choose(session) === 'wait')) {
      endMs = windowEndMs
      continue
    }
    for (const session of waiting) {
      if (choose(session) === 'mute') {
        // A client whose request was acknowledged has nothing to retransmit, so `tcp_user_timeout` alone never frees it.
        if (muted.length === 0 && !keepsIdle) {
          await sleep(delayedAckMs)
          windowEndMs += delayedAckMs
        }
        await mute(session.port)
        muted.push(session)
        skipped.delete(session.address)
        endMs = windowEndMs
      } else skipped.set(session.address, (skipped.get(session.address) ?? 0) + 1)
    }
    await gate.pass()
  }

  return {
    commits: muted.reduce((sum, { commits }) => sum + commits, 0),
    mutedPorts: muted.map(({ port }) => port),
    quietMs,
  }
}
