// Sends sequences of HTTP requests on behalf of one login. Messages never quote a response, which may contain credentials.
import { isDeepStrictEqual } from 'node:util'
import type { Agent } from 'undici'
import { type HttpAccess, type HttpTemplate, mayWrite, splitUrl } from '#schema/load/http-template.ts'
import { createConnectionPool } from '#util/attempt.ts'
import { monotonicMs } from '#util/clock.ts'
import { messageOf } from '#util/errors.ts'
import { asksForPassword } from '#util/html.ts'
import { parseJson } from '#util/parse-json.ts'
import { withTimeout } from '#util/wait.ts'
import { Attempt, connectTimeoutMs, type HttpResponse } from '../attempt.ts'
import { Cookies } from './cookies.ts'
import { DriverError, type Exchange, type Observer, type Result } from '../driver.ts'
import { LogoutLog, type Probe } from './logout-log.ts'
import {
  extract,
  fill,
  locationOf,
  matches,
  redirectTargetOf,
  renderRequest,
  reportsError,
  type Scope,
} from './messages.ts'

/**
 * Idle connections are closed after this time, because a request fails if it races with the server's close. Gunicorn
 * closes after 2 s and Uvicorn after 5 s, unannounced.
 */
const idleMs = 1500

/** `read-back` is the workload's `read`, sent beside the load. */
type SequenceName =
  | ('setup' | 'login' | 'write' | 'update' | 'read' | 'read-back' | 'check' | 'effect' | 'backlog')
  | `${'requests' | 'reads'}.${string}`

/** One pass through a sequence of requests. */
interface Pass {
  readonly name: SequenceName
  readonly steps: readonly HttpTemplate[]
  readonly attempt: Attempt
  readonly scope: Scope
  /** The current request. */
  index: number
  mayHaveWritten: boolean
  /** The responses, by the index of their requests. */
  readonly responses: HttpResponse[]
  /** The sequence number of the login that this pass uses, starting at 1. */
  login?: number
  /** The latest request that was sent. */
  exchange?: Exchange
}

/** The last response of a pass. */
type Ending = Readonly<{ response: HttpResponse; scope: Scope; isAbsent: boolean; login?: number | undefined }>

/** The app demands a login, and has therefore not applied the request (RFC 9110, section 15.5.2). */
class LoginRequired extends DriverError {}

const loginPath = /\b(log|sign)[-_]?in\b/i
/**
 * Frameworks reject the CSRF token of a lost session with these statuses. An app may also use them to reject any other
 * request.
 */
const staleTokenStatuses = new Set<unknown>([400, 403, 419, 422])
/**
 * A status that only suggests a lost session does not cause a new login until the current one is this old, because
 * logging in is slow and may be rate-limited.
 */
const minLoginAgeMs = 5000

/** The app's answer to a login: see `logoutSign`. An `error` says nothing about the login. */
export type LoginResult = 'accepted' | 'demand' | 'refusal' | 'error'

function loginResultOf(error: unknown): LoginResult {
  if (error instanceof LoginRequired) return 'demand'
  return error instanceof DriverError && staleTokenStatuses.has(error.details.status) ? 'refusal' : 'error'
}

const secretName = /token|secret|session|auth|jwt|[cx]srf|nonce/i

/** The latest login of the sessions that share one. Only the latest is kept, because it may have ended the others. */
let sharedLogin: Readonly<{ steps: readonly HttpTemplate[]; scope: Scope }> | undefined

function startPass(name: SequenceName, steps: Pass['steps'], attempt: Attempt, values: Record<string, string>): Pass {
  const scope = { values: new Map(Object.entries(values)), cookies: new Cookies() }
  return { name, steps, attempt, scope, index: 0, mayHaveWritten: false, responses: [] }
}

async function inheritLogin({ scope }: Pass, login: Scope): Promise<void> {
  for (const [name, value] of login.values) scope.values.set(name, value)
  await scope.cookies.inherit(login.cookies)
}

/** The current request's key in the topology file. */
const stepName = ({ name, steps, index }: Pass): string => (steps.length > 1 ? `${name}[${index}]` : name)

const requestNameOf = ({ name }: Pass): string => name.replace(/^requests\./, '')

/** A write must not be repeated with its key, and a named request gets a new one. */
function probeOf({ name, steps, scope: { values } }: Pass): Probe | undefined {
  if (name === 'write' || name === 'update') return undefined
  const names = name === 'check' || name.startsWith('requests.') ? [] : ['key', 'id', 'update']
  return { steps, values: Object.fromEntries([...values].filter(([placeholder]) => names.includes(placeholder))) }
}

function failureOf(pass: Pass, error: unknown, errorText: string | undefined): DriverError {
  const details = error instanceof DriverError ? error.details : {}
  const prefix = pass.name === 'login' || pass.index > 0 ? `${stepName(pass)}: ` : ''
  const outcome = pass.mayHaveWritten && pass.attempt.sentNs !== null ? 'unknown' : 'failed'
  return new DriverError(prefix + messageOf(error), { ...(errorText && { errorText }), ...details, outcome })
}

/**
 * Classifies an error status. A 404 counts as temporary (`unavailable`), because a proxy can return it until its
 * backend has started.
 */
function statusError(status: number): DriverError {
  let cause: Result['cause'] = 'unavailable'
  if (status === 401) cause = 'credentials'
  if ([400, 403, 405, 415, 422].includes(status)) cause = 'contract'
  return new DriverError(`status ${status}`, { status, cause })
}

function redirectsAsExpected({ redirect }: HttpTemplate, response: HttpResponse): boolean {
  // Only 302 and 303 can mean success. Other redirects ask the client to repeat the request elsewhere.
  if (redirect === undefined || ![302, 303].includes(response.status)) return false
  return new RegExp(`^(?:${redirect})$`).test(locationOf(response) ?? '')
}

export class HttpSession {
  readonly logouts = new LogoutLog()
  /** The latest read that showed its key. */
  latestRead: Probe | undefined
  #pool: Agent
  readonly #values: Readonly<Record<string, string>>
  readonly #createPool: () => Agent
  readonly #loginSteps: readonly HttpTemplate[]
  readonly #observer: Observer
  /** The requests that have been answered with JSON. */
  readonly #jsonSteps = new WeakSet<HttpTemplate>()
  /** The requests that have succeeded without asking for a password. */
  readonly #loggedInSteps = new WeakSet<HttpTemplate>()
  /** The login that concurrent operations share. Null until the first one, and after it has failed or expired. */
  #login: Promise<Scope> | null = null
  #loginCount = 0
  #loginAtMs = 0

  constructor({ login = [], tls, values = {} }: HttpAccess, observer: Observer) {
    this.#values = values
    this.#createPool = () => createConnectionPool(connectTimeoutMs, idleMs, tls)
    this.#pool = this.#createPool()
    this.#loginSteps = login
    this.#observer = observer
    if (observer.sharesLogin && isDeepStrictEqual(sharedLogin?.steps, login))
      this.#login = Promise.resolve(sharedLogin!.scope)
  }

  get hasLogin(): boolean {
    return this.#loginSteps.length > 0
  }

  /** @throws DriverError whose outcome is `failed` only if no request can have had an effect */
  async run(
    name: SequenceName,
    steps: Pass['steps'],
    values: Record<string, string>,
    attempt: Attempt,
  ): Promise<Ending> {
    const pass = startPass(name, steps, attempt, { ...this.#values, ...values })
    try {
      const ending = await (this.#loginSteps.length === 0 ? this.#sendRemaining(pass) : this.#sendLoggedIn(pass))
      const written = { key: values['key'] ?? '', id: pass.scope.values.get('id') || null }
      if (!ending.isAbsent) this.#observer.responses?.accept(requestNameOf(pass), steps, pass.responses, written)
      if (name === 'read' && this.hasLogin && ending.response.body.includes(written.key))
        this.latestRead = { steps, values }
      return ending
    } catch (error) {
      throw this.#fail(pass, error)
    }
  }

  /** Logs in unless there is a session, so that the first operation does not have to. */
  async logIn(timeoutMs: number): Promise<void> {
    await this.currentLogin(new Attempt(timeoutMs))
  }

  /** Logs in unless there is a session. Undefined for a workload without a login. */
  async currentLogin(attempt: Attempt): Promise<Scope | undefined> {
    return this.#loginSteps.length === 0 ? undefined : (this.#login ??= this.#logIn(attempt))
  }

  /**
   * Logs in again. The present login may still be valid, so it is kept until the new one has succeeded.
   * @throws DriverError
   */
  async renewLogin(attempt: Attempt): Promise<void> {
    if (this.#loginSteps.length === 0) return
    this.#loginAtMs = monotonicMs()
    this.adoptLogin(await this.openLogin(attempt))
  }

  /**
   * Makes a login that the operations do not use.
   * @throws DriverError
   */
  openLogin(attempt: Attempt): Promise<Scope> {
    return this.#sendLogin(startPass('login', this.#loginSteps, attempt, this.#values))
  }

  adoptLogin(login: Scope): void {
    this.#loginCount += 1
    this.#login = Promise.resolve(login)
  }

  /** Sends requests with the given login, which it never renews. */
  async tryLogin(login: Scope, steps: Pass['steps'], values: Probe['values'], attempt: Attempt): Promise<LoginResult> {
    const pass = startPass('check', steps, attempt, { ...this.#values, ...values })
    await inheritLogin(pass, login)
    return this.#sendRemaining(pass).then(() => 'accepted', loginResultOf)
  }

  /** Like `run`, but with the given login, which it never renews. It returns the responses even after a failure. */
  async replay(login: Scope | undefined, steps: Pass['steps'], values: Record<string, string>, attempt: Attempt) {
    const pass = startPass('check', steps, attempt, { ...this.#values, ...values })
    if (login !== undefined) await inheritLogin(pass, login)
    const ending = await this.#sendRemaining(pass).catch(() => null)
    // If the latest request got no response, return none, because the earlier responses do not show the result.
    const responses = pass.responses.length > pass.index ? pass.responses : []
    return { responses, isAccepted: ending?.isAbsent === false, id: pass.scope.values.get('id') || null }
  }

  /** Sends a request of the topology's `setup`, and adds its captures to the scope. */
  async setUp(step: HttpTemplate, scope: Scope, attempt: Attempt): Promise<HttpResponse> {
    return (await this.#sendRemaining({ ...startPass('setup', [step], attempt, {}), scope })).response
  }

  /** Replaces the connection pool. Requests in flight complete on the old connections. */
  reconnect(): void {
    this.#pool.close().catch(() => {})
    this.#pool = this.#createPool()
  }

  close(): void {
    void this.#pool.destroy()
  }

  #fail(pass: Pass, error: unknown): DriverError {
    if (pass.exchange !== undefined) this.#observer.onFailure?.(pass.exchange)
    return failureOf(pass, error, this.#quote(pass))
  }

  /**
   * Sends an operation with its own copy of the cookies, so that concurrent ones share no CSRF token or flash message.
   */
  async #sendLoggedIn(pass: Pass, mayRenew = true): Promise<Ending> {
    const login = (this.#login ??= this.#logIn(pass.attempt))
    pass.login = this.#loginCount
    const granted = await withTimeout(login, Math.ceil(pass.attempt.remainingMs), 'no login')
    await inheritLogin(pass, granted)
    try {
      const ending = await this.#sendRemaining(pass)
      this.logouts.accept(granted, pass.scope.cookies)
      return ending
    } catch (error) {
      const result = loginResultOf(error)
      this.#noteLogout(pass, granted, result)
      if (result === 'refusal') void this.#tryNewLogin(pass.attempt)
      if (!(error instanceof LoginRequired && mayRenew)) throw error
      if (this.#login === login) this.#login = null
      // Start again at the first request, because captured values may belong to the old session. If an earlier request
      // may have written data, it must not be repeated, so only the current request is sent again.
      if (!pass.mayHaveWritten) pass.index = 0
      return this.#sendLoggedIn(pass, false)
    }
  }

  #noteLogout(pass: Pass, login: Scope, result: LoginResult): void {
    const { cookies } = pass.scope
    const isRejected = result === 'demand' || result === 'refusal'
    // A browser would lose its session with the cookie, whereas the next operation starts from the login's again.
    if (!isRejected && !this.logouts.hasLostCookie(cookies)) return
    const hasSetCookie = pass.responses.some(({ headers }) => headers['set-cookie'] !== undefined)
    const details = { probe: probeOf(pass), cookies: hasSetCookie ? cookies : undefined }
    this.logouts.add(isRejected ? result : 'cookie', login, details)
  }

  #sendLogin(pass: Pass): Promise<Scope> {
    return this.logouts.track(async () => (await this.#sendRemaining(pass)).scope)
  }

  async #tryNewLogin(failed: Attempt): Promise<void> {
    if (monotonicMs() - this.#loginAtMs >= minLoginAgeMs)
      await this.renewLogin(failed.another(minLoginAgeMs)).catch(() => {})
  }

  async #logIn(attempt: Attempt): Promise<Scope> {
    this.#loginCount += 1
    this.#loginAtMs = monotonicMs()
    const pass = startPass('login', this.#loginSteps, attempt, this.#values)
    try {
      const scope = await this.#sendLogin(pass)
      if (this.#observer.sharesLogin) sharedLogin = { steps: this.#loginSteps, scope }
      return scope
    } catch (error) {
      this.#login = null
      throw this.#fail(pass, error)
    }
  }

  /**
   * Quotes the response to the current request. The response to an accepted login is never quoted, because it may
   * contain a token that is not yet known to be a secret.
   */
  #quote(pass: Pass): string | undefined {
    const response = pass.responses[pass.index]
    if (response === undefined || redirectTargetOf(response) !== undefined) return undefined
    if (pass.name === 'login' && response.status < 400) return undefined
    return this.#observer.responses?.quote(requestNameOf(pass), response)
  }

  async #sendRemaining(pass: Pass): Promise<Ending> {
    for (const { name, steps, scope } = pass; ; pass.index += 1) {
      const step = steps[pass.index]!
      const isLast = pass.index === steps.length - 1
      const hadWritten = pass.mayHaveWritten
      pass.mayHaveWritten ||= (name === 'write' || name === 'update') && mayWrite(step)
      pass.responses.length = pass.index
      const response = await this.#exchange(pass, step)
      pass.responses.push(response)
      const { status } = response
      const needsLogin = this.#demandsLogin(pass, step, response)
      const isRejected = step.failed?.some((pattern) => matches(pattern, response, scope))
      if (isRejected || (needsLogin && this.#loginSteps.length > 0)) pass.mayHaveWritten = hadWritten
      if (needsLogin)
        throw new LoginRequired(status === 401 ? 'status 401' : 'redirected to the login page', {
          status,
          cause: 'credentials',
        })
      if (isRejected) throw statusError(status)
      if (step.absent?.some((pattern) => matches(pattern, response, scope))) return { response, scope, isAbsent: true }
      this.#requireSuccess(pass, step, response)
      this.#capture(pass, step, response)
      if (pass.login !== undefined && !this.#loggedInSteps.has(step) && !asksForPassword(response.body))
        this.#loggedInSteps.add(step)
      if (isLast) return { response, scope, isAbsent: false, login: pass.login }
    }
  }

  async #exchange(pass: Pass, step: HttpTemplate): Promise<HttpResponse> {
    const { onExchange, onSecret } = this.#observer
    const request = renderRequest(step, pass.scope)
    const startMs = monotonicMs()
    const report = (response?: HttpResponse): void => {
      const sent = { name: stepName(pass), method: request.method, url: request.origin + request.path }
      pass.exchange = {
        ...sent,
        latencyMs: monotonicMs() - startMs,
        response,
        redirect: response && redirectTargetOf(response),
      }
      onExchange?.(pass.exchange)
    }
    const response = await pass.attempt.http(this.#pool, request).catch((error: unknown) => {
      report()
      const code = messageOf(error)
      if (!/CERT|LEAF_SIGNATURE/.test(code)) throw error
      const remedy = 'set workload.ca, and a Host header if the certificate has another name'
      throw new DriverError(`${code}; ${remedy}`, { cause: 'contract' })
    })
    report(response)
    for (const value of pass.scope.cookies.receive(response)) onSecret?.(value, pass.name === 'login')
    return response
  }

  #demandsLogin({ name }: Pass, step: HttpTemplate, response: HttpResponse): boolean {
    const path = redirectTargetOf(response)?.split('?')[0]
    const isLoginPage = response.status === 200 && this.#loggedInSteps.has(step) && asksForPassword(response.body)
    if (path === undefined) return response.status === 401 || isLoginPage
    // A redirect to the login page must not count as success, even if it matches a broad `redirect` pattern.
    if (redirectsAsExpected(step, response)) return name !== 'login' && name !== 'setup' && loginPath.test(path)
    return loginPath.test(path) || (name !== 'login' && this.#loginSteps.some(({ url }) => splitUrl(url)[1] === path))
  }

  #requireSuccess(pass: Pass, step: HttpTemplate, response: HttpResponse): void {
    const { status, body } = response
    if (status >= 400) throw statusError(status)
    if (redirectsAsExpected(step, response)) return
    if (status >= 300 || step.redirect !== undefined)
      throw new DriverError(`status ${status}, which is not an expected redirect (see ${stepName(pass)}.redirect)`, {
        status,
        cause: 'contract',
      })
    if (step.contains !== undefined && !body.includes(fill(step.contains, pass.scope)))
      throw new DriverError(`status ${status}, but the body lacks the text of ${stepName(pass)}.contains`, { status })
    if (step.lacks?.some((text) => body.includes(fill(text, pass.scope))))
      throw new DriverError(`status ${status}, but the body has a text of ${stepName(pass)}.lacks`, { status })
    const json = parseJson(body)
    if (json !== null) this.#jsonSteps.add(step)
    // If a request that used to return JSON now returns HTML, the response is a maintenance or login page.
    const isError =
      json === null ? this.#jsonSteps.has(step) && /^\s*</.test(body) : reportsError(Object(json) as object)
    if (step.ok === undefined ? isError : !matches(step.ok, response, pass.scope))
      throw new DriverError(`status ${status}, but the body does not report success (see ${stepName(pass)}.ok)`, {
        status,
      })
  }

  #capture(pass: Pass, { capture, id }: HttpTemplate, response: HttpResponse): void {
    for (const [name, source] of Object.entries({ ...capture, id })) {
      if (source === undefined) continue
      const value = extract(source, response, pass.scope)
      if (!value) {
        const isCookie = typeof source === 'object' && 'cookie' in source
        const choices = isCookie ? ` (the app has set ${pass.scope.cookies.names.join(', ') || 'none'})` : ''
        // The message does not blame the workload, because a broken app may have returned a different page.
        const problem = `the response to ${stepName(pass)} has no ${name} at ${JSON.stringify(source)}${choices}`
        throw new DriverError(problem, { cause: 'contract' })
      }
      pass.scope.values.set(name, value)
      if (pass.name === 'login' || secretName.test(name)) this.#observer.onSecret?.(value, pass.name === 'login')
    }
  }
}
