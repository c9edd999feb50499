// Whether a node will never stream from its primary, so that it needs a fresh copy.
import type { Region } from '#protocol/sites.ts'
import { asks } from '#runtime/procedure.ts'
import { isLeftBehind, needsCopy, strayingSince } from './decisions.ts'
import type { NodeCommands, NodePorts, Steps, StopSignal } from './node-commands.ts'

/** How often a new copy is looked at until it streams, and after how many looks its source is asked whether it is at work. */
const streamLookMs = 20
const looksBetweenQuestions = 50

export class Straying<Signal extends StopSignal> {
  readonly #ports: Pick<NodePorts<Signal>, 'isStreaming' | 'nowMs' | 'serverState' | 'turnedAway'>
  readonly #ask = asks<NodeCommands<Signal>>()
  #sinceMs: number | null = null
  /** A rewound node is consistent only with WAL that its source may have removed: then it would wait without end. */
  readonly isLeftBehind = (): boolean => isLeftBehind(this.#ports.turnedAway(), this.#ports.nowMs())

  constructor(ports: Pick<NodePorts<Signal>, 'isStreaming' | 'nowMs' | 'serverState' | 'turnedAway'>) {
    this.#ports = ports
  }

  /** Another order came. */
  forget(): void {
    this.#sinceMs = null
  }

  /** Whether the node has not streamed from a primary at work for too long: then it never will. */
  *isLost(primary: Region, signal: Signal): Steps<Signal, boolean> {
    const streaming = this.#ports.isStreaming()
    const primaryAtWork = !streaming && (yield* this.#ask('seesPrimary', primary, signal))
    const nowMs = this.#ports.nowMs()
    this.#sinceMs = strayingSince(this.#sinceMs, { streaming, primaryAtWork }, nowMs)
    return needsCopy(this.#sinceMs, nowMs) || (primaryAtWork && this.isLeftBehind())
  }

  /** Fails if the copy is of no use: its source may have no more of the WAL from which it would go on. */
  *awaitStream(primary: Region, signal: Signal): Steps<Signal, void> {
    for (let looks = 1; !this.#ports.isStreaming(); looks += 1) {
      signal.throwIfAborted()
      if (this.#ports.serverState() !== 'up') throw new Error('Postgres ended before it streamed')
      if (looks % looksBetweenQuestions === 0 && (yield* this.isLost(primary, signal)))
        throw new Error(`${primary} is at work, and the copy does not stream from it`)
      yield* this.#ask('pause', streamLookMs)
    }
  }
}
