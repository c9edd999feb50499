// Detects a follower that cannot resume streaming and must be rebuilt.
import type { Region } from '#schema/topology/sites.ts'
import { createCommandCaller } from '#services/shared/procedure.ts'
import { isLeftBehind, needsCopy, stalledSince } from './decisions.ts'
import type { NodeCommands, NodePorts, Steps, StopSignal } from './node-commands.ts'

const streamPollMs = 20
const pollsPerPrimaryCheck = 50
/** Controllers repeat their command only while a node is not streaming, so a longer pause separates two stalls. */
const maxPauseMs = 10_000

export class StallDetector<Signal extends StopSignal> {
  readonly #ports: Pick<NodePorts<Signal>, 'isStreaming' | 'nowMs' | 'serverState' | 'streamRejection'>
  readonly #io = createCommandCaller<NodeCommands<Signal>>()
  #sinceMs: number | null = null
  #checkedMs = 0
  /** A rewound node needs WAL from its source to become consistent, and would wait forever if that WAL was removed. */
  readonly isLeftBehind = (): boolean => isLeftBehind(this.#ports.streamRejection(), this.#ports.nowMs())

  constructor(ports: Pick<NodePorts<Signal>, 'isStreaming' | 'nowMs' | 'serverState' | 'streamRejection'>) {
    this.#ports = ports
  }

  /** Call when the replication source changes. */
  reset(): void {
    this.#sinceMs = null
  }

  /** Whether the node has failed to stream from a reachable primary for so long that it needs a rebuild. */
  *isStalled(primary: Region, signal: Signal): Steps<Signal, boolean> {
    const streaming = this.#ports.isStreaming()
    const primaryIsUp = !streaming && (yield* this.#io('isReachablePrimary', primary, signal))
    const nowMs = this.#ports.nowMs()
    if (nowMs - this.#checkedMs > maxPauseMs) this.reset()
    this.#checkedMs = nowMs
    this.#sinceMs = stalledSince(this.#sinceMs, { streaming, primaryIsUp }, nowMs)
    return needsCopy(this.#sinceMs, nowMs) || (primaryIsUp && this.isLeftBehind())
  }

  /**
   * Waits for a rebuilt node to stream. Fails if it stalls, for example because the source has removed the WAL it
   * needs.
   */
  *awaitStream(primary: Region, signal: Signal): Steps<Signal, void> {
    for (let polls = 1; !this.#ports.isStreaming(); polls += 1) {
      signal.throwIfAborted()
      if (this.#ports.serverState() !== 'up') throw new Error('Postgres exited before it started streaming')
      if (polls % pollsPerPrimaryCheck === 0 && (yield* this.isStalled(primary, signal)))
        throw new Error(`the rebuilt node cannot stream from ${primary}, although it is reachable`)
      yield* this.#io('pause', streamPollMs)
    }
  }
}
