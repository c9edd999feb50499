// Simulates a request and response over TCP. Either may be delayed or lost. The caller receives exactly one response or
// failure, unless its process has restarted.
import type { LinkClass, Network } from './network.ts'
import type { Process } from './process.ts'

export interface Call<Reply> {
  readonly network: Network
  readonly from: Process
  readonly to: Process
  readonly kind: LinkClass
  readonly timeoutMs: number
  /** Runs in the receiving process, possibly long after the timeout. */
  readonly serve: (answer: (reply: Reply) => void) => void
  /** `reply` is null if no response arrived. The request may still have been served. */
  readonly done: (reply: Reply | null, reason: string) => void
}

export function call<Reply>({ network, from, to, kind, timeoutMs, serve, done }: Call<Reply>): void {
  const { generation } = from
  let isDone = false
  const end = (reply: Reply | null, reason: string): void => {
    if (isDone || from.generation !== generation) return
    isDone = true
    done(reply, reason)
  }
  const back = (reply: Reply | null, reason: string): void =>
    network.message(to.site, from.site, kind, () => from.deliver(() => end(reply, reason)), timeoutMs)
  from.after(timeoutMs, () => end(null, 'time-out'))
  network.message(
    from.site,
    to.site,
    kind,
    () => {
      if (to.isUp) to.deliver(() => serve((reply) => back(reply, '')))
      else back(null, 'connection refused')
    },
    timeoutMs,
  )
}
