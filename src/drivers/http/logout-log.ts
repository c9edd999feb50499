// Keeps the signs that an app has ended a login, which the session would otherwise hide by logging in again.
import type { HttpTemplate } from '#schema/load/http-template.ts'
import type { LogoutList, LogoutSign } from '#schema/load/logins.ts'
import { monotonicMs } from '#util/clock.ts'
import type { Cookies } from './cookies.ts'
import type { Scope } from './messages.ts'

/** A sequence of requests that can be sent again. */
export interface Probe {
  readonly steps: readonly HttpTemplate[]
  readonly values: Readonly<Record<string, string>>
}

export interface Logout {
  readonly id: number
  readonly sign: LogoutSign
  readonly login: Scope
  readonly atMs: number
  readonly startedMs: number
  readonly acceptedMs: number
  readonly isSuperseded: boolean
  /** Absent if the request must not be repeated, so that the workload's first request takes its place. */
  readonly probe?: Probe | undefined
  /** The cookies that a browser would have afterwards. Absent if the responses set none. */
  readonly cookies?: Cookies | undefined
}

/** Concurrent requests show the same logout, so a sign is recorded once in this time for each login. */
const repeatMs = 5000
const maxLogouts = 1000

export class LogoutLog {
  readonly #times = new WeakMap<Scope, { readonly startedMs: number; acceptedMs: number }>()
  /** The cookies that successful responses delete too, such as that of a flash message. */
  readonly #disposableCookies = new Set<string>()
  readonly #logouts: Logout[] = []
  #latestStartMs = 0

  /** Records the times of a login while it is made. */
  async track(logIn: () => Promise<Scope>): Promise<Scope> {
    const startedMs = monotonicMs()
    this.#latestStartMs = startedMs
    const login = await logIn()
    this.#times.set(login, { startedMs, acceptedMs: startedMs })
    return login
  }

  /** 0 for a login that another session has shared. */
  ageMsOf(login: Scope): number {
    const times = this.#times.get(login)
    return times === undefined ? 0 : monotonicMs() - times.startedMs
  }

  /** @param cookies those of an operation that has succeeded with this login */
  accept(login: Scope, cookies: Cookies): void {
    const times = this.#times.get(login)
    if (times !== undefined) times.acceptedMs = monotonicMs()
    for (const name of cookies.deletedFromLogin) this.#disposableCookies.add(name)
  }

  hasLostCookie(cookies: Cookies): boolean {
    return cookies.deletedFromLogin.some((name) => !this.#disposableCookies.has(name))
  }

  add(sign: LogoutSign, login: Scope, { probe, cookies }: Pick<Logout, 'probe' | 'cookies'> = {}): void {
    const times = this.#times.get(login)
    const atMs = monotonicMs()
    const isRepeated = this.#logouts.some(
      (earlier) => earlier.login === login && earlier.sign === sign && atMs - earlier.atMs < repeatMs,
    )
    if (times === undefined || isRepeated) return
    const id = (this.#logouts.at(-1)?.id ?? 0) + 1
    const isSuperseded = this.#latestStartMs > times.startedMs
    this.#logouts.push({ id, sign, login, atMs, ...times, isSuperseded, probe, cookies: cookies?.withoutExpiry() })
    if (this.#logouts.length > maxLogouts) this.#logouts.shift()
  }

  find(id: number): Logout | undefined {
    return this.#logouts.find((logout) => logout.id === id)
  }

  list(): NonNullable<LogoutList['logouts']> {
    return this.#logouts.map(({ id, sign, atMs, startedMs, acceptedMs, isSuperseded }) => ({
      id,
      sign,
      agoMs: monotonicMs() - atMs,
      ageMs: atMs - startedMs,
      acceptedAgeMs: acceptedMs - startedMs,
      isSuperseded,
    }))
  }
}
