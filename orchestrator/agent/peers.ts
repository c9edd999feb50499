// The agents of the other regions, who are told of a promotion's new timeline at once.
import { agentStatus, orderFor, timelineReply, type TimelineNotice } from '#protocol/agent.ts'
import { type DataSet, portsOf } from '#protocol/data-set.ts'
import type { Region } from '#protocol/sites.ts'
import { onBeat } from '#runtime/beat.ts'
import { call, WarmConnections } from '#runtime/http.ts'
import type { Log } from '#runtime/log.ts'

const timeoutMs = 1000

export class Peers {
  readonly #others: readonly Region[]
  readonly #dataSet: DataSet
  readonly #token: string
  readonly #log: Log
  readonly #connections = new WarmConnections()
  #stop: () => void = () => {}

  constructor(others: readonly Region[], dataSet: DataSet, token: string, log: Log) {
    this.#others = others
    this.#dataSet = dataSet
    this.#token = token
    this.#log = log
  }

  /** Connections are kept open, so that the word of a promotion takes one way over the WAN and not three. */
  start(): void {
    const warm = async (): Promise<void> =>
      this.#connections.warm(async (connections) => {
        const asked = this.#others.map(async (peer) =>
          call({ ...this.#to(peer, '/status'), method: 'GET', reply: agentStatus, connections }),
        )
        await Promise.allSettled(asked)
      })
    void warm()
    this.#stop = onBeat(({ isDue }) => {
      if (isDue(this.#connections.warmEveryMs)) void warm()
    })
  }

  stop(): void {
    this.#stop()
  }

  /** Only saves time: who doesn't learn of it asks Postgres. */
  tell(notice: TimelineNotice): void {
    const connections = this.#connections.ready
    for (const peer of this.#others) {
      const word = {
        ...this.#to(peer, '/timeline'),
        method: 'POST',
        body: orderFor(this.#dataSet.name, notice),
      } as const
      call({ ...word, reply: timelineReply, connections }).catch((error: Error) =>
        this.#log.info({ peer, reason: error.message }, 'was not told of the new timeline'),
      )
    }
  }

  #to(peer: Region, path: string): { authority: string; path: string; token: string; timeoutMs: number } {
    return { authority: `postgres.${peer}:${portsOf(this.#dataSet).control}`, path, token: this.#token, timeoutMs }
  }
}
