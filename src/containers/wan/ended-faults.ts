// Remembers when and why recent faults ended, so that a poller can learn the exact time afterwards.
import type { EndedFault } from '#schema/world/wan.ts'

/** Far more than the number of faults that can end between two polls. */
const maxEntries = 500

export class EndedFaults {
  #entries: readonly EndedFault[] = []

  /** Records one entry per distinct ID. */
  note(ids: readonly string[], why: EndedFault['why'], atNs: bigint): void {
    const news = [...new Set(ids)].map((id) => ({ id, why, atNs: atNs.toString() }))
    if (news.length > 0) this.#entries = [...this.#entries, ...news].slice(-maxEntries)
  }

  latest(): EndedFault[] {
    return [...this.#entries]
  }
}
