// The driver for HTTP templates, and the HTTP role probe.
import { isDeepStrictEqual } from 'node:util'
import type { DriverSettings, ResponsePattern } from '#protocol/driver.ts'
import { createConnectionPool } from '#runtime/attempt.ts'
import { mapStrings } from '#runtime/json-strings.ts'
import { parseJson } from '#runtime/parse-json.ts'
import { type Attempt, connectTimeoutMs, invokeWith } from './attempt.ts'
import { type ConfiguredDriver, DriverError, readResult, type Result } from './driver.ts'
import type { Connection, ServerStatus } from './endpoint.ts'
import { readEach } from './read-each.ts'

type Settings = Extract<DriverSettings, { kind: 'http' }>
type Response = Awaited<ReturnType<Attempt['http']>>
type Variables = Readonly<Record<string, string | number | null>>

function renderRequest(
  template: Omit<Settings['read'], 'absent'>,
  variables: Variables,
): Parameters<Attempt['http']>[1] {
  const fill = (text: string, escape = (value: string) => value): string =>
    text.replaceAll(/\{(key|value|id)\}/g, (_, name: string) => escape(String(variables[name] ?? '')))
  const { origin, pathname, search, username, password } = new URL(fill(template.url, encodeURIComponent))
  const { method, json } = template
  const body = json === undefined ? null : fill(JSON.stringify(json), (value) => JSON.stringify(value).slice(1, -1))
  const headers: Record<string, string> = body === null ? {} : { 'content-type': 'application/json' }
  if (username !== '')
    headers['authorization'] = `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')}`
  for (const [name, value] of Object.entries(template.headers)) headers[name.toLowerCase()] = fill(value)
  return { origin, path: pathname + search, method, headers, body }
}

/** Omits the body, which may repeat the request's credentials. A proxy can return 404 until its backend has started. */
function statusFailure(status: number, outcome: Result['outcome']): Result {
  const result = { outcome, status, reason: `status ${status}` }
  if (status === 401 || status === 403) return { ...result, cause: 'credentials' }
  return [400, 405, 415, 422].includes(status) ? { ...result, cause: 'contract' } : result
}

/** Evaluates a JSON Pointer (RFC 6901). */
function valueAt(pointer: string, json: unknown): unknown {
  let value = json
  for (const token of pointer.split('/').slice(1))
    value = (value as Record<string, unknown> | null)?.[token.replaceAll('~1', '/').replaceAll('~0', '~')]
  return value ?? null
}

/** Numbers keep their source text, because a 64-bit ID does not fit a double. */
function idAt(pointer: string, body: string): string {
  const json = parseJson(body, (_key, each, context) => (typeof each === 'number' ? context?.source : each))
  const id = valueAt(pointer, json)
  if (typeof id === 'string') return id
  throw new DriverError(`the response has no ID at ${pointer}; correct write.id`, { cause: 'contract' })
}

function matches(pattern: ResponsePattern, { status, body }: Response, key: string): boolean {
  if (typeof pattern === 'number') return status === pattern
  return Object.entries(mapStrings(pattern, (text) => text.replaceAll('{key}', key))).every(([pointer, expected]) => {
    const actual = valueAt(pointer, parseJson(body) ?? body.trim())
    return isDeepStrictEqual(actual, expected) || (expected === null && isDeepStrictEqual(actual, []))
  })
}

/** The conventions of GraphQL, JSON-RPC and JSend, and the flags that many other APIs use. */
function reportsError(json: object): boolean {
  const { errors, error, ok, success, status } = json as Record<string, unknown>
  const isSet = (value: unknown): boolean => Boolean(value) && !['[]', '{}'].includes(JSON.stringify(value))
  return isSet(errors) || isSet(error) || ok === false || success === false || status === 'error' || status === 'fail'
}

/** Returns a function that throws unless the body of a 2xx response reports success. Errors never quote the body. */
function createBodyCheck(name: string, ok: ResponsePattern | undefined): (response: Response, key: string) => void {
  let isJsonApi = false
  return (response, key) => {
    const { status, body } = response
    const json = parseJson(body)
    isJsonApi ||= json !== null
    // Markup from a JSON API is a maintenance or login page.
    const isError = json === null ? isJsonApi && /^\s*</.test(body) : reportsError(Object(json) as object)
    if (ok === undefined ? isError : !matches(ok, response, key))
      throw new DriverError(`status ${status}, but the body does not report success (see ${name}.ok)`, { status })
  }
}

/** @param database serves the final reads instead of the app */
export function createHttpDriver({ write, read }: Settings, database?: ConfiguredDriver): ConfiguredDriver {
  const pool = createConnectionPool(connectTimeoutMs)
  const needsId = JSON.stringify(read).includes('{id}')
  const [checkWrite, checkRead] = [createBodyCheck('write', write.ok), createBodyCheck('read', read.ok)]
  const invoke = invokeWith({
    async add({ key, value }, attempt) {
      if (needsId && write.id === undefined)
        throw new DriverError('read uses {id}; set write.id', { cause: 'contract' })
      const response = await attempt.http(pool, renderRequest(write, { key, value }))
      const { status, body } = response
      if (write.failed.some((pattern) => matches(pattern, response, key))) return statusFailure(status, 'failed')
      if (status >= 300) return statusFailure(status, 'unknown')
      checkWrite(response, key)
      return { outcome: 'ok', status, id: write.id === undefined ? null : idAt(write.id, body) }
    },
    async contains({ key, id, final, expected }, attempt) {
      // The write was not acknowledged, so the app offers no way to look it up.
      if (needsId && id === null) return readResult(false)
      const response = await attempt.http(pool, renderRequest(read, { key, id }))
      const { status, body } = response
      if (read.absent.some((pattern) => matches(pattern, response, key))) return { ...readResult(false), status }
      if (status >= 300) return statusFailure(status, 'failed')
      checkRead(response, key)
      // After a failover, the ID of a lost write may belong to another key.
      const result = { ...readResult(read.found ? matches(read.found, response, key) : body.includes(key)), status }
      if (read.value === undefined || result.stale) return result
      const value = String(valueAt(read.value, parseJson(body)))
      if (expected !== undefined && value !== String(expected))
        return { outcome: 'failed', status, reason: 'the response has a value that was not written' }
      return final ? { ...result, value } : result
    },
  })
  return {
    invoke,
    finalRead: database?.finalRead.bind(database) ?? readEach(invoke),
    close() {
      void pool.destroy()
      database?.close()
    },
  }
}

export function connectHttpProbe(url: string): Connection<ServerStatus> {
  const pool = createConnectionPool()
  return {
    async status(attempt) {
      const { status } = await attempt.http(pool, renderRequest({ method: 'GET', url, headers: {} }, {}))
      return { role: status === 200 ? 'primary' : 'standby', problem: null, acceptsWrites: status === 200 }
    },
    close: () => void pool.destroy(),
  }
}
