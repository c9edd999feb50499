// Serves the routes of src/schema/load/logins.ts.
import type { HttpTemplate } from '#schema/load/http-template.ts'
import type { ControlTry, LoginRefresh, LoginRetry, LogoutList, LogoutRequest } from '#schema/load/logins.ts'
import { newKey } from '#util/keys.ts'
import { MalformedRequest } from '#util/malformed.ts'
import { Attempt } from '../attempt.ts'
import type { LoginChecker, Transport } from '../driver.ts'
import type { Logout } from './logout-log.ts'
import type { Scope } from './messages.ts'
import type { HttpSession, LoginResult } from './session.ts'

const states: Readonly<Record<LoginResult, ControlTry['state']>> = {
  accepted: 'valid',
  demand: 'ended',
  refusal: 'ended',
  error: 'untested',
}

export class LoginChecks implements LoginChecker {
  readonly #session: HttpSession
  readonly #firstRequest: readonly HttpTemplate[]
  #control: Scope | undefined

  constructor(session: HttpSession, requests: Readonly<Record<string, readonly HttpTemplate[]>>) {
    this.#session = session
    this.#firstRequest = Object.values(requests)[0] ?? []
  }

  list(): LogoutList {
    return { logouts: this.#session.hasLogin ? this.#session.logouts.list() : null }
  }

  /** Keeps the old login if only it can read the earlier writes, as with a shopping cart. */
  async refresh({ maxAgeMs, timeoutMs }: LoginRefresh, transport?: Transport): Promise<void> {
    const session = this.#session
    const old = await session.currentLogin(new Attempt(timeoutMs, transport))
    if (old === undefined || session.logouts.ageMsOf(old) <= maxAgeMs) return
    const read = session.latestRead
    async function canRead(login: Scope): Promise<boolean> {
      if (read === undefined) return true
      const { responses } = await session.replay(login, read.steps, read.values, new Attempt(timeoutMs, transport))
      return responses.at(-1)?.body.includes(read.values['key']!) === true
    }
    const fresh = await session.openLogin(new Attempt(timeoutMs, transport))
    if ((await canRead(fresh)) || !(await canRead(old))) session.adoptLogin(fresh)
  }

  async retry(request: LogoutRequest, transport?: Transport): Promise<LoginRetry> {
    const logout = this.#find(request)
    const send = (login: Scope): Promise<LoginResult> => this.#send(logout, login, request, transport)
    const state = await this.#stateOf(logout, send, () => new Attempt(request.timeoutMs, transport))
    return { state, ageMs: this.#session.logouts.ageMsOf(logout.login) }
  }

  async openControl(request: LogoutRequest, transport?: Transport): Promise<void> {
    const { sign, isSuperseded } = this.#find(request)
    this.#control = await this.#session.openLogin(new Attempt(request.timeoutMs, transport))
    // The client's own next login may have ended the old one, so the control gets a successor too.
    if (sign !== 'demand' || isSuperseded) await this.#session.openLogin(new Attempt(request.timeoutMs, transport))
  }

  async tryControl(request: LogoutRequest, transport?: Transport): Promise<ControlTry> {
    if (this.#control === undefined) throw new MalformedRequest('there is no control login; open one first')
    const ageMs = this.#session.logouts.ageMsOf(this.#control)
    return { state: states[await this.#send(this.#find(request), this.#control, request, transport)], ageMs }
  }

  async #stateOf(
    { login, cookies }: Logout,
    send: (login: Scope) => Promise<LoginResult>,
    newAttempt: () => Attempt,
  ): Promise<LoginRetry['state']> {
    const state = states[await send(login)]
    if (state === 'untested') return state
    if (state === 'valid') {
      // A refusal proves nothing here, because the login's CSRF token may not match a cookie that was replaced.
      const isRemoved = cookies !== undefined && (await send({ values: login.values, cookies })) === 'demand'
      return isRemoved ? 'removed' : 'valid'
    }
    // If no login is possible now, the rules about outages report that.
    const current = await this.#session.currentLogin(newAttempt()).catch(() => undefined)
    if (current !== undefined && current !== login && (await send(current)) === 'accepted') return 'ended'
    // The current login may have expired since the load ended.
    const fresh = await this.#session.openLogin(newAttempt()).catch(() => undefined)
    return fresh !== undefined && (await send(fresh)) === 'accepted' ? 'ended' : 'untested'
  }

  #send({ probe }: Logout, login: Scope, { timeoutMs }: LogoutRequest, transport?: Transport): Promise<LoginResult> {
    const values = { key: newKey(), value: '1', ...probe?.values }
    return this.#session.tryLogin(login, probe?.steps ?? this.#firstRequest, values, new Attempt(timeoutMs, transport))
  }

  #find({ id }: LogoutRequest): Logout {
    const logout = this.#session.logouts.find(id)
    if (logout === undefined) throw new MalformedRequest(`field id: there is no logout ${id}`)
    return logout
  }
}
