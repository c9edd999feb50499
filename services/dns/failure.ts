// The fault currently injected into this DNS server. It is kept in memory, so a restart clears it.
import type { DnsFailure, DnsFailureMode } from '#protocol/dns.ts'

/** @typeParam Routing the routing state from which responses are built */
export class InjectedDnsFailure<Routing> {
  #failing: { readonly mode: DnsFailureMode; readonly began: Routing } | null = null
  #ending: NodeJS.Timeout | undefined

  get mode(): DnsFailureMode | null {
    return this.#failing?.mode ?? null
  }

  /** @param now the current routing state, which mode `stale` keeps serving */
  begin({ mode, expiresInMs }: DnsFailure, now: Routing): void {
    clearTimeout(this.#ending)
    this.#ending = undefined
    this.#failing = { mode, began: now }
    if (expiresInMs !== undefined) this.#expireIn(expiresInMs)
  }

  /** Resets the expiry timer. Does nothing if the fault has ended or has no expiry. */
  renew(expiresInMs: number): void {
    if (this.#failing !== null && this.#ending !== undefined) this.#expireIn(expiresInMs)
  }

  end(): void {
    clearTimeout(this.#ending)
    this.#ending = undefined
    this.#failing = null
  }

  #expireIn(expiresInMs: number): void {
    clearTimeout(this.#ending)
    this.#ending = setTimeout(() => this.end(), expiresInMs)
  }

  /** Returns the routing state to serve: the frozen one in mode `stale`, otherwise `now`. */
  steering(now: Routing): Routing {
    return this.#failing?.mode === 'stale' ? this.#failing.began : now
  }
}
