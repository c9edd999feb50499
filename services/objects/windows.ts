// Caches the recovery windows of the other regions' stores, so that a slow or unreachable store delays no caller.
import type { RecoveryWindow, RecoveryWindows } from '#services/shared/reference/recovery.ts'
import type { Region } from '#schema/topology/sites.ts'

const minRefreshMs = 400

export class RemoteWindow {
  readonly #region: Region
  readonly #fetch: () => Promise<RecoveryWindow>
  readonly #nowMs: () => number
  #last: { readonly window: RecoveryWindow; readonly requestedMs: number } | null = null
  #nextRefreshMs = 0

  constructor(region: Region, fetch: () => Promise<RecoveryWindow>, nowMs: () => number) {
    this.#region = region
    this.#fetch = fetch
    this.#nowMs = nowMs
  }

  /** Returns the last known window, if any, and refreshes it in the background. Without callers there is no traffic. */
  read(): RecoveryWindows {
    if (this.#nowMs() >= this.#nextRefreshMs) void this.#refresh()
    if (this.#last === null) return []
    return [{ ...this.#last.window, region: this.#region, ageMs: this.#nowMs() - this.#last.requestedMs }]
  }

  async #refresh(): Promise<void> {
    const requestedMs = this.#nowMs()
    this.#nextRefreshMs = Number.POSITIVE_INFINITY
    // Callers recognize a failure by the growing age.
    const window = await this.#fetch().catch(() => null)
    if (window !== null) this.#last = { window, requestedMs }
    this.#nextRefreshMs = requestedMs + minRefreshMs
  }
}
