// Announces the new timeline to the other regions' agents after a promotion.
import { agentCommandBody, agentStatus, type TimelineNotice, timelineReply } from '#services/shared/reference/agent.ts'
import { type DataSet, portsOf } from '#services/shared/reference/data-set.ts'
import type { Region } from '#schema/topology/sites.ts'
import { onBeat } from '#services/shared/clients/beat.ts'
import { call } from '#util/http.ts'
import type { Log } from '#util/log.ts'
import { WarmConnections } from '#services/shared/clients/warm-connections.ts'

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

  /** Keeps connections open, which saves an announcement the TCP handshake. */
  start(): void {
    const warm = async (): Promise<void> =>
      this.#connections.warm(async (connections) => {
        const requests = this.#others.map(async (peer) =>
          call({ ...this.#to(peer, '/status'), method: 'GET', reply: agentStatus, connections }),
        )
        await Promise.allSettled(requests)
      })
    void warm()
    this.#stop = onBeat(({ isDue }) => {
      if (isDue(this.#connections.warmEveryMs)) void warm()
    })
  }

  stop(): void {
    this.#stop()
  }

  /** Best effort: a follower that misses the notice fetches the timeline through replication. */
  announceTimeline(notice: TimelineNotice): void {
    const connections = this.#connections.ready
    for (const peer of this.#others) {
      const request = {
        ...this.#to(peer, '/timeline'),
        method: 'POST',
        body: agentCommandBody(this.#dataSet.name, notice),
      } as const
      call({ ...request, reply: timelineReply, connections }).catch((error: Error) =>
        this.#log.info({ peer, reason: error.message }, 'could not announce the new timeline to a peer'),
      )
    }
  }

  #to(peer: Region, path: string): { authority: string; path: string; token: string; timeoutMs: number } {
    return { authority: `postgres.${peer}:${portsOf(this.#dataSet).control}`, path, token: this.#token, timeoutMs }
  }
}
