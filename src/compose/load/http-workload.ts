// The schema of a topology's HTTP workload, and its translation into driver settings.
import { readFileSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { z } from 'zod'
import type { SourceFile } from '#plan/files/source-file.ts'
import { type DriverSettings, verifySettings } from '#schema/load/driver.ts'
import type { EffectSettings } from '#schema/load/effect.ts'
import {
  type HttpTemplate,
  placeholder,
  readShape,
  requestShape,
  splitUrl,
  texts,
  uuidName,
  writeShape,
} from '#schema/load/http-template.ts'
import type { TableSettings } from '#schema/load/key-tables.ts'
import { drillMs, durationWithin } from '#schema/values.ts'
import { selectElements } from '#util/html.ts'
import { mapStrings } from '#util/json-strings.ts'
import { type Path, reject } from './source-file.ts'
import { readPem } from './tls-files.ts'

const methods = { get: 'GET', post: 'POST', put: 'PUT', patch: 'PATCH', delete: 'DELETE' } as const
export const methodKeys = Object.keys(methods) as (keyof typeof methods)[]
const urlOf = (method: string) =>
  z.string().optional().describe(`The URL of a ${method} request, such as \`http://app:8080/notes\`.`)
const urls = {
  get: urlOf('GET'),
  post: urlOf('POST'),
  put: urlOf('PUT'),
  patch: urlOf('PATCH'),
  delete: urlOf('DELETE'),
}

export function exactlyOne(keys: readonly string[]): [(value: object) => boolean, string] {
  return [(value) => keys.filter((key) => key in value).length === 1, `expected exactly one of ${keys.join(', ')}`]
}

export const builtInPlaceholders = ['key', 'value', 'id', 'update', 'region']

export const captureName = z
  .string()
  .regex(
    new RegExp(`^(?!(${builtInPlaceholders.join('|')})$)\\w+$`),
    'expected a name of letters, digits and underscores other than key, value, id, update and region',
  )

export const request = z
  .strictObject(
    { ...urls, ...requestShape },
    { error: ({ code }) => (code === 'invalid_type' ? 'expected a request such as { post: URL }' : undefined) },
  )
  .refine(...exactlyOne(methodKeys))
  .refine(
    (stated) => ['json', 'form', 'multipart', 'body'].filter((key) => key in stated).length <= 1,
    'expected at most one of json, form, multipart, body',
  )
type Request = z.infer<typeof request> & Pick<HttpTemplate, 'id' | 'max-latency' | 'within'>

const loadRequest = request.safeExtend({
  'max-latency': durationWithin(drillMs.positive())
    .optional()
    .describe('The limit during the faults of `firedrill map`.'),
})
const allowedLag = durationWithin(z.number().min(2000, 'expected at least 2s').max(300_000, 'expected at most 5m'))
  .optional()
  .describe('The time for which this read may show an old value. Default: its healthy lag, plus 30 s after a fault.')
const pathRequest = request.safeExtend({ absent: readShape.absent, found: readShape.found, within: allowedLag })

export const reservedRequestNames = ['write', 'read', 'check', 'effect']
const requestName = /^[a-z][\w-]{0,29}$/i

const requestList = <Value>(schema: z.ZodType<Value>) => z.array(schema).min(1, 'expected at least one request')

const backlog = z.union(
  [
    z.strictObject({
      url: verifySettings.shape.url,
      query: z.union([z.string(), z.array(z.string()).min(1)]).describe('Returns a number. Several are added up.'),
    }),
    request.safeExtend({ value: readShape.value.unwrap().describe('The place of the number in the response.') }),
  ],
  { error: 'expected { url: URL, query: QUERY }, or a request such as { get: URL, value: /messages }' },
)

const effect = z
  .strictObject({
    within: durationWithin(drillMs.min(2000, 'expected at least 2s, because effects are polled')).describe(
      'The time limit from the acknowledgment of a write.',
    ),
    read: request
      .safeExtend({ absent: readShape.absent, found: readShape.found })
      .optional()
      .describe('A request that finds the effect of `{key}`.'),
    url: verifySettings.shape.url.optional(),
    query: z.string().optional().describe('Returns the key of each effect.'),
    backlog: backlog
      .optional()
      .describe('Counts the waiting and unacknowledged jobs, which distinguishes lost from late.'),
  })
  .refine(({ url, query }) => (url === undefined) === (query === undefined), 'expected both url and query')
  .refine(({ read, query }) => read === undefined || query === undefined, 'expected either read or query')
  .describe("The background work of each write. Without `read` or `query`, the workload's own read shows it.")

/** A function that returns the schema of a key with one request, or with a list of requests. */
type OneOrMore = <Value>(name: string, schema: z.ZodType<Value>) => z.ZodType<Value | Value[]>

/** A function that returns the schema of a key with requests by name. */
type ByName = (name: string, schema: z.ZodType<Request>) => z.ZodType<Record<string, Request | Request[]>>

function workloadForms(oneOrMore: OneOrMore, byName: ByName) {
  const requests = byName('requests', loadRequest)
    .refine((stated) => Object.keys(stated).length > 0, 'expected at least one request')
    .optional()
    .describe('Requests by name, which are sent in turn. They measure availability only.')
  const common = z.strictObject({
    login: oneOrMore('login', request).optional().describe('The requests with which each client logs in.'),
    headers: texts.optional().describe('Headers for every request except the login.'),
    ca: z.string().optional().describe('The PEM file of a private CA or a self-signed certificate to trust.'),
    cert: z.string().optional().describe('The PEM file of a client certificate.'),
    key: z.string().optional().describe("The PEM file of the client certificate's key."),
    insecure: z.boolean().optional().describe("Skip the verification of the server's certificate."),
  })
  return {
    check: common.extend({
      check: oneOrMore('check', loadRequest)
        .optional()
        .describe('A request that queries the database. It measures availability only.'),
      requests,
    }),
    writeAndRead: common.extend({
      write: oneOrMore('write', loadRequest.safeExtend(writeShape)).describe('The requests that store `{key}`.'),
      read: oneOrMore('read', loadRequest.safeExtend({ ...readShape, within: allowedLag }))
        .optional()
        .describe(
          'The requests that return `{key}`. Without them and `verify`, firedrill searches the tables of the dependencies.',
        ),
      reads: byName('reads', pathRequest)
        .optional()
        .describe('Further requests that show the item of `{key}` or `{id}`, such as its download or a search.'),
      update: oneOrMore('update', request)
        .optional()
        .describe('The requests that store the new text `{update}` in the item of `{key}` or `{id}`.'),
      pages: z
        .array(z.string().regex(/^\/[^\s$]*$/, 'expected a path without variables, such as /notes/{id}/history'))
        .optional()
        .describe('Paths that are only compared before and after a move, with the host and the login of the write.'),
      verify: verifySettings
        .extend({
          url: z.string().optional().describe('A database URL. Default: that of the database under `dependencies`.'),
        })
        .optional()
        .describe(verifySettings.description!),
      effect: effect.optional(),
      requests,
    }),
  }
}

const inFormOf = <Value>(stated: unknown, schema: z.ZodType<Value>) =>
  Array.isArray(stated) ? requestList(schema) : schema

/** The schema for the forms that this workload uses. A union of all forms would report errors for the wrong one. */
export function httpWorkloadSchema(stated: Readonly<Record<string, unknown>>) {
  const byName: ByName = (key, schema) => {
    const entries = Object.entries(stated[key] ?? {})
    const shape = Object.fromEntries(entries.map(([name, value]) => [name, inFormOf(value, schema)]))
    return z.object(shape, { error: 'expected requests by name, such as "home: { get: URL }"' })
  }
  const forms = workloadForms((name, schema) => inFormOf(stated[name], schema), byName)
  const isCheck = 'check' in stated || 'requests' in stated
  return isCheck && !('write' in stated) ? forms.check : forms.writeAndRead
}

const inAnyForm: OneOrMore = (name, schema) => {
  const named = schema.meta({ id: `${name}-request` })
  return z.union([named, requestList(named)])
}

/** A union of all forms of the workload, for the JSON Schema. */
export const anyHttpWorkload = z
  .union(Object.values(workloadForms(inAnyForm, (name, schema) => z.record(z.string(), inAnyForm(name, schema)))))
  .meta({ id: 'http-workload' })

export interface TemplateContext {
  readonly file: SourceFile
  readonly requireHost: (host: string, path: Path) => unknown
}

interface Context extends TemplateContext {
  readonly workload: z.infer<ReturnType<typeof httpWorkloadSchema>>
  readonly tables?: TableSettings | undefined
  /** The URL of the database under `dependencies`. */
  readonly databaseUrl?: string | undefined
  /** The placeholders that the topology's `setup` defines. */
  readonly captured?: readonly string[]
}

/** Every write sends its file again, and a load client receives its whole workload in one request of at most 1 MiB. */
export const maxUploadBytes = 512 * 1024

/** Replaces the path of each file to upload with its contents. */
function embedFiles(file: SourceFile, path: Path, step: Request): Request {
  return mapStrings(step, (text, place) => {
    const isPath = place.at(-1) === 'file' && (place[0] === 'body' || (place[0] === 'multipart' && place.length > 2))
    if (!isPath) return text
    const source = resolve(dirname(file.path), text)
    const stats = statSync(source, { throwIfNoEntry: false })
    if (stats?.isFile() && stats.size <= maxUploadBytes) return readFileSync(source, 'base64')
    const message = `expected the path of a file of at most ${maxUploadBytes / 1024} KiB, relative to this file`
    return reject(file, [...path, ...place], message)
  })
}

function checkSelectors(file: SourceFile, path: Path, { capture, id }: Request): void {
  for (const source of Object.values({ ...capture, id })) {
    if (typeof source !== 'object' || !('selector' in source)) continue
    try {
      selectElements(source.selector, '')
    } catch {
      reject(file, path, `${source.selector} is not a CSS selector. Write, for example, input[name=csrf].`)
    }
  }
}

function requireDefined(file: SourceFile, path: Path, sent: unknown, known: ReadonlySet<string>): void {
  for (const [text, used = ''] of JSON.stringify(sent).matchAll(placeholder))
    if (!known.has(used) && !uuidName.test(used))
      reject(
        file,
        path,
        `${text} is not defined here. Capture it in the login or an earlier request, as in "capture: { ${used}: /${used} }".`,
      )
}

function hasUniqueFile({ multipart = {}, body }: Request): boolean {
  return [...Object.values(multipart).flat(), body].some((part) => typeof part === 'object' && part.unique === true)
}

/** @param known the placeholders that the request may use. Its own are added. */
export function toTemplate(
  { file, requireHost }: TemplateContext,
  path: Path,
  step: Request,
  known: Set<string>,
): HttpTemplate {
  const key = methodKeys.find((method) => method in step) ?? 'get'
  const { get, post, put, patch, delete: remove, ...rest } = embedFiles(file, path, step)
  checkSelectors(file, path, step)
  const url = get ?? post ?? put ?? patch ?? remove ?? ''
  const [origin] = splitUrl(url)
  if (!URL.canParse(origin)) reject(file, [...path, key], 'expected a URL such as http://app:8080/notes')
  requireHost(origin.replaceAll(/^.*[/@]|:\d*$/g, ''), [...path, key])
  // Check placeholders only in the path and the headers, because braces in a body or a query may be GraphQL.
  requireDefined(file, path, [url.split('?')[0], step.headers], known)
  if (hasUniqueFile(step) && !known.has('key'))
    reject(file, path, '"unique" adds {key} to the file, but this request has no key. Remove "unique".')
  for (const captured of Object.keys(step.capture ?? {})) {
    if (!captureName.safeParse(captured).success)
      reject(
        file,
        [...path, 'capture', captured],
        'use a name of letters, digits and underscores other than key, value, id, update and region. For {id}, set "id" in the write.',
      )
    known.add(captured)
  }
  if (step.id !== undefined) known.add('id')
  return { ...rest, method: methods[key], url }
}

/** @param given the placeholders that the first request may use */
function toTemplates(context: Context, name: string, stated: Request | Request[], given: string[]): HttpTemplate[] {
  const { file, workload } = context
  const known = new Set([...given, ...(context.captured ?? [])])
  return [stated].flat().map((step, index) => {
    const place = ['workload', ...name.split('.')]
    const path = Array.isArray(stated) ? [...place, index] : place
    for (const limit of ['max-latency', 'within'])
      if (limit in step && step !== [stated].flat().at(-1))
        reject(file, [...path, limit], 'the limit applies to the whole list. Move it to the last request.')
    const headers = name === 'login' ? step.headers : { ...workload.headers, ...step.headers }
    return toTemplate(context, path, { ...step, headers }, known)
  })
}

function namedRequestsOf(
  context: Context,
  key: 'requests' | 'reads',
  byName: Readonly<Record<string, Request | Request[]>> | undefined,
  given: string[],
): Record<string, HttpTemplate[]> {
  const entries = Object.entries(byName ?? {}).map(([name, stated]) => {
    if (!requestName.test(name) || reservedRequestNames.includes(name))
      reject(
        context.file,
        ['workload', key, name],
        'use a name such as product-page, of at most 30 characters, other than write, read, check and effect.',
      )
    return [name, toTemplates(context, `${key}.${name}`, stated, given)] as const
  })
  return Object.fromEntries(entries)
}

function effectOf(context: Context, stated: z.infer<typeof effect>, session: string[]): EffectSettings {
  const { within: withinMs, read, url, query, backlog: jobs } = stated
  const settings: EffectSettings = { withinMs }
  if (read !== undefined) settings.source = toTemplates(context, 'effect.read', read, [...session, 'key', 'id'])
  if (url !== undefined && query !== undefined) settings.source = { url, query }
  if (jobs === undefined) return settings
  if ('url' in jobs) return { ...settings, backlog: { url: jobs.url, queries: [jobs.query].flat() } }
  return { ...settings, backlog: toTemplates(context, 'effect.backlog', jobs, session) }
}

function verifyOf({ file, databaseUrl }: Context, stated: { url?: string | undefined; query: string } | undefined) {
  if (stated === undefined) return undefined
  const url = stated.url ?? databaseUrl
  if (url === undefined)
    reject(file, ['workload', 'verify'], '"dependencies" does not show which database has the keys. Add "url" here.')
  return { ...stated, url }
}

const hasPlaceholder = (requests: unknown, ...names: string[]): boolean =>
  names.some((name) => JSON.stringify(requests).includes(`{${name}}`))

/** Refuses the reads and the update that cannot refer to one item. */
function checkItemRequests(file: SourceFile, { read, reads = {}, update }: DriverSettings & { kind: 'http' }): void {
  for (const [name, requests] of Object.entries(reads))
    if (!hasPlaceholder(requests, 'key', 'id', 'update'))
      reject(
        file,
        ['workload', 'reads', name],
        'this request is the same for all items, so it shows a new one only while its list is short. Select the item with {key}, {id} or {update}, or remove the request.',
      )
  if (update === undefined) return
  if (!hasPlaceholder(update, 'update') || !hasPlaceholder(update, 'key', 'id'))
    reject(file, ['workload', 'update'], 'expected a request that stores {update} in the item of {key} or {id}')
  if (read.length + Object.keys(reads).length === 0)
    reject(file, ['workload', 'update'], 'no request reads the updated item. Add "read".')
}

/** @throws RunbookInvalid */
export function httpDriverOf(context: Context): DriverSettings {
  const { file, workload } = context
  const login = toTemplates(context, 'login', workload.login ?? [], [])
  const session = login.flatMap(({ capture = {} }) => Object.keys(capture))
  const pem = (kind: 'ca' | 'cert' | 'key') => workload[kind] && readPem(file, ['workload', kind], kind, workload[kind])
  const tls = {
    ca: pem('ca'),
    cert: pem('cert'),
    key: pem('key') ?? pem('cert'),
    rejectUnauthorized: !workload.insecure,
  }
  const requests = namedRequestsOf(context, 'requests', workload.requests, [...session, 'key'])
  if (!('write' in workload)) {
    if (workload.check !== undefined) requests['check'] = toTemplates(context, 'check', workload.check, session)
    return { kind: 'check', login, tls, requests }
  }

  const write = toTemplates(context, 'write', workload.write, [...session, 'key', 'value'])
  const ofItem = [...session, 'key', 'id', 'update']
  const read = toTemplates(context, 'read', workload.read ?? [], ofItem)
  const reads = workload.reads && namedRequestsOf(context, 'reads', workload.reads, ofItem)
  const update = workload.update && toTemplates(context, 'update', workload.update, ofItem)
  requireDefined(file, ['workload', 'pages'], workload.pages ?? [], new Set([...ofItem, ...(context.captured ?? [])]))
  if (!hasPlaceholder(write, 'key')) reject(file, ['workload', 'write'], 'expected a request that contains {key}')
  if ((workload.read ?? workload.verify ?? context.tables) === undefined)
    reject(
      file,
      ['workload'],
      'the written keys can be searched only in a required Postgres, MySQL or Redis with a URL. Add "read" or "verify".',
    )
  if (read.slice(0, -1).some(({ found, value }) => (found ?? value) !== undefined))
    reject(
      file,
      ['workload', 'read'],
      'only the last response is searched for the key. Move "found" and "value" there.',
    )
  if (read.at(-1)?.value !== undefined && workload.verify !== undefined)
    reject(
      file,
      ['workload', 'read', 'value'],
      'this would not be checked, because the final read uses verify. Remove one of them; a Postgres verify.query can return a column named value.',
    )
  if (
    write.every(({ id }) => id === undefined) &&
    hasPlaceholder([read, reads, update, workload.pages, workload.effect?.read], 'id')
  )
    reject(
      file,
      ['workload', 'write'],
      'a later request uses {id}. Add "id" with its place in the response to a write, such as "id: /id".',
    )
  const driver = {
    kind: 'http' as const,
    login,
    tls,
    write,
    read,
    reads,
    update,
    requests,
    verify: verifyOf(context, workload.verify),
    effect: workload.effect && effectOf(context, workload.effect, session),
    tables: context.tables,
  }
  checkItemRequests(file, driver)
  return driver
}
