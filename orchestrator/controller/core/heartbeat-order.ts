// Discards reordered heartbeats. Incarnations have no order, so the one that keeps sending is considered current.
import type { Heartbeat } from '#services/shared/reference/heartbeat.ts'
import type { Region } from '#schema/topology/sites.ts'

/** Incarnations remembered per sender. Far more than can start while a datagram is in flight. */
const maxIncarnations = 100

interface Sender {
  /** The current incarnation and its highest sequence number. */
  run: string
  seq: number
  /** Highest sequence number of each replaced incarnation, oldest first. */
  readonly others: Map<string, number>
  /** A replaced incarnation that has sent a heartbeat since the current one last did. */
  challenger: string | null
}

export class HeartbeatOrder {
  readonly #senders = { agent: new Map<Region, Sender>(), controller: new Map<Region, Sender>() }

  /**
   * Whether the heartbeat is the newest of the current incarnation. An unknown incarnation becomes current immediately.
   * A replaced one needs two consecutive heartbeats, because a single one may just have been delayed.
   */
  accept({ from, region, incarnation, seq }: Pick<Heartbeat, 'from' | 'region' | 'incarnation' | 'seq'>): boolean {
    const sender = this.#senders[from].get(region)
    if (sender === undefined) {
      this.#senders[from].set(region, { run: incarnation, seq, others: new Map(), challenger: null })
      return true
    }
    if (incarnation === sender.run) {
      if (seq <= sender.seq) return false
      sender.seq = seq
      sender.challenger = null
      return true
    }
    const last = sender.others.get(incarnation)
    if (last !== undefined) {
      if (seq <= last) return false
      sender.others.set(incarnation, seq)
      if (sender.challenger !== incarnation) {
        sender.challenger = incarnation
        return false
      }
    }
    makeCurrent(sender, incarnation, seq)
    return true
  }
}

function makeCurrent(sender: Sender, run: string, seq: number): void {
  const { others } = sender
  others.delete(run)
  others.set(sender.run, sender.seq)
  if (others.size > maxIncarnations) others.delete(others.keys().next().value ?? '')
  Object.assign(sender, { run, seq, challenger: null })
}
