// Reads a recording from an HTTP Archive (HAR 1.2), as browsers, Playwright and proxies export it.
import { readFile, stat } from 'node:fs/promises'
import type { IncomingHttpHeaders } from 'node:http'
import { z } from 'zod'
import { formatCount } from '#schema/values.ts'
import { EnvironmentError, firstIssue, reasonOf } from '#util/errors.ts'
import { parseJson } from '#util/parse-json.ts'
import {
  type Exchange,
  type Field,
  isScript,
  isWorthKeeping,
  type Markers,
  parseFields,
  type Recording,
  searchedTextOf,
  sends,
} from './exchange.ts'
import { ownPaths } from './confine.ts'
import { requireMarker } from './failures.ts'
import { type Frontend, replaceOrigins } from './frontend.ts'
import { maxRecordedRequests } from './proxy.ts'

const headers = z.array(z.object({ name: z.string(), value: z.string() }))
const parameter = z.object({
  name: z.string(),
  value: z.string().default(''),
  fileName: z.string().optional(),
  contentType: z.string().default(''),
})
const entry = z.object({
  startedDateTime: z.string().default(''),
  request: z.object({
    method: z.string(),
    url: z.string().refine((url) => URL.canParse(url), 'expected a URL'),
    headers,
    postData: z
      .object({
        mimeType: z.string().default(''),
        text: z.string().default(''),
        params: z.array(parameter).default([]),
      })
      .optional(),
  }),
  response: z.object({
    status: z.number(),
    headers,
    content: z.object({
      mimeType: z.string().default(''),
      text: z.string().default(''),
      encoding: z.string().optional(),
    }),
  }),
})
type Entry = z.infer<typeof entry>
const archive = z.object({ log: z.object({ entries: z.array(entry) }) })

export interface Archive {
  readonly markers: Markers
  /** The entries for the app's host that a recording needs. */
  readonly entries: readonly Entry[]
  /** The address under which the app was recorded. */
  readonly origin: URL
  /** The other hosts, whose requests were dropped. */
  readonly droppedHosts: readonly string[]
  /** True if a response to the marker has lost its body, as happens when the browser leaves the page at once. */
  readonly lacksResponse: boolean
}

const textOf = ({ response: { content } }: Entry): string =>
  content.encoding === 'base64' ? Buffer.from(content.text, 'base64').toString() : content.text

const isExchange = ({ request, response: { status, content } }: Entry): boolean =>
  status >= 200 && isWorthKeeping(request.method, content.mimeType, content.text.length)
const hasScript = ({ response }: Entry): boolean => isScript(response.content.mimeType)
const isWebSocket = ({ response }: Entry): boolean => response.status === 101
const isNeeded = (harEntry: Entry): boolean => isExchange(harEntry) || hasScript(harEntry) || isWebSocket(harEntry)

function responseHeadersOf({ response }: Entry): IncomingHttpHeaders {
  const all = response.headers.map(({ name, value }) => [name.toLowerCase(), value] as const)
  // Firefox and Playwright join several cookies with line breaks.
  const cookies = all.flatMap(([name, value]) => (name === 'set-cookie' ? value.split('\n') : []))
  return { 'content-type': response.content.mimeType, ...Object.fromEntries(all), 'set-cookie': cookies }
}

function fieldOf({ name, value, fileName, contentType }: z.infer<typeof parameter>): Field {
  return [name, fileName === undefined ? value : { filename: fileName, type: contentType, content: Buffer.from(value) }]
}

/** @param translate replaces the recorded address in a text */
async function exchangeOf(entry: Entry, origin: string, translate = (text: string) => text): Promise<Exchange> {
  const { method, url, headers: sent, postData } = entry.request
  const { pathname, search } = new URL(url)
  const path = translate(pathname + search)
  const all = Object.fromEntries(sent.map(({ name, value }) => [name.toLowerCase(), translate(value)]))
  if (postData?.mimeType) all['content-type'] ??= postData.mimeType
  const body = Buffer.from(translate(postData?.text ?? ''))
  const listed = postData?.params.length ? postData.params.map(fieldOf) : undefined
  const fields = body.length === 0 ? listed : await parseFields(body, all['content-type'])
  const response = {
    url: origin + path,
    status: entry.response.status,
    headers: responseHeadersOf(entry),
    body: searchedTextOf(entry.response.content.mimeType, textOf(entry)),
  }
  return { method, origin, path, headers: all, body, fields, response }
}

/** Node cannot hold a text of more than 512 MiB. */
const maxFileMiB = 500

async function readText(file: string): Promise<string> {
  const refuse = (error: unknown): never => {
    throw new EnvironmentError(`cannot read ${file} (${reasonOf(error)}); check the path in --har`)
  }
  const sizeMiB = Math.ceil((await stat(file).catch(refuse)).size / 2 ** 20)
  if (sizeMiB > maxFileMiB)
    throw new EnvironmentError(
      `${file} has ${sizeMiB} MiB, but a HAR file may have at most ${maxFileMiB} MiB; record a shorter visit, or export only the app's requests`,
    )
  return new TextDecoder().decode(await readFile(file).catch(refuse))
}

/** Reads a HAR file. Needs no world, so that a faulty file is refused at once. @throws EnvironmentError */
export async function readArchive(file: string, markers: Markers): Promise<Archive> {
  const parsed = archive.safeParse(await readText(file).then(parseJson))
  if (!parsed.success)
    throw new EnvironmentError(
      `${file} is not a HAR file (${firstIssue(parsed.error)}); export it again from the browser's network panel`,
    )
  const entries = parsed.data.log.entries
    .filter(({ request }) => /^(http|ws)s?:/.test(request.url))
    // The browser may have exported a visit through the proxy.
    .filter(({ request }) => !Object.values(ownPaths).some((path) => request.url.includes(path)))
    .toSorted((left, right) => Date.parse(left.startedDateTime) - Date.parse(right.startedDateTime))
  const urlOf = ({ request }: Entry): URL => new URL(request.url)
  const saves: Entry[] = []
  for (const entry of entries)
    if (entry.request.method !== 'GET' && sends(await exchangeOf(entry, urlOf(entry).origin), markers.marker))
      saves.push(entry)
  const senders = saves.map(urlOf)
  // An analytics service may have received the marker too.
  const page = entries.find(({ response }) => response.content.mimeType.includes('html')) ?? entries[0]
  const first = page && urlOf(page)
  const isNear = ({ hostname }: URL): boolean => hostname.endsWith(first!.hostname.replace(/^(www|app)\./, ''))
  const origin = senders.find(({ host }) => host === first!.host) ?? senders.find(isNear) ?? senders[0] ?? first
  if (origin === undefined) throw new EnvironmentError(`${file} has no requests; record the visit again`)
  const { kept = [], dropped = [] } = Object.groupBy(entries, (harEntry) =>
    urlOf(harEntry).host === origin.host ? 'kept' : 'dropped',
  )
  const count = kept.filter(isExchange).length
  if (count > maxRecordedRequests)
    throw new EnvironmentError(
      `${file} has ${formatCount(count, 'request')} to ${origin.host}, but a visit may have at most ${formatCount(maxRecordedRequests, 'request')}; record a shorter visit`,
    )
  requireMarker(await toRecording(kept, markers, (harEntry) => exchangeOf(harEntry, origin.origin)))
  const droppedHosts = [...new Set(dropped.map((harEntry) => urlOf(harEntry).host))]
  const lacksResponse = saves.some(
    (save) => kept.includes(save) && [200, 201].includes(save.response.status) && textOf(save) === '',
  )
  return { markers, entries: kept.filter(isNeeded), origin, droppedHosts, lacksResponse }
}

async function toRecording(
  entries: readonly Entry[],
  markers: Markers,
  convert: (harEntry: Entry) => Promise<Exchange>,
): Promise<Recording> {
  return {
    exchanges: await Array.fromAsync(entries.filter(isExchange), convert),
    ...markers,
    scripts: entries.filter(hasScript).map(textOf),
    typedPasswords: [],
    hasWebSocket: entries.some(isWebSocket),
  }
}

/** Converts a HAR file to a recording, and replaces the origin at which it was recorded with that of the world's app. */
export function recordingOf({ entries, markers, origin }: Archive, frontends: readonly Frontend[]): Promise<Recording> {
  const frontend = frontends.find(({ publishedPort }) => String(publishedPort) === origin.port) ?? frontends[0]!
  const translate = (text: string): string => replaceOrigins(text, new Map([[origin.host, frontend.publicOrigin]]))
  return toRecording(entries, markers, async (harEntry) => {
    const exchange = await exchangeOf(harEntry, frontend.origin, translate)
    return { ...exchange, headers: { ...exchange.headers, ...frontend.headers } }
  })
}
