// Recognizes the values that differ between sessions, and finds their place in an earlier response.
import { Cookies } from '#drivers/http/cookies.ts'
import { extract } from '#drivers/http/messages.ts'
import type { ValueSource } from '#schema/load/http-template.ts'
import { selectElements } from '#util/html.ts'
import { secrecyOf } from '#util/secret-patterns.ts'
import { memoize } from '#util/memoize.ts'
import { cookiesSetBy, type Exchange, jsonValuesOf, type NamedValue, redirectOf } from './exchange.ts'

export const isUuid = (value: string): boolean => /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value)

/** Whether an ID comes from a sequence, so that unrelated items have the same one. */
export const isCounter = (value: string): boolean => /^\d{1,9}$/.test(value)

/** True for tokens, hashes and random IDs, but not for words, numbers or dates. */
export function looksRandom(value: string): boolean {
  if (/\s/.test(value) || /^(https?:)?\/[\w-]*[/.?:]|^\d{4}-\d\d-\d\d/.test(value)) return false
  const isRandomWord = (word: string): boolean =>
    (word.length >= 8 && /\d[a-z]/i.test(word) && /[a-z]\d/i.test(word)) ||
    (word.length >= 16 && /[A-Z]{2}[a-z]/.test(word) && /[a-z][A-Z]{2}|[A-Z][a-z][A-Z]/.test(word))
  return isUuid(value) || value.split(/[^A-Za-z\d]/).some(isRandomWord)
}

const csrfName = /[cx]srf|nonce|authenticity|verification/i

export const isCredentialName = (name: string): boolean =>
  csrfName.test(name) || secrecyOf(name) === 'certain' || /sess|(^|[\W_])(sid|auth|jwt)$/i.test(name)

/** Whether the value may belong to one session. */
export function isToken({ name, value }: NamedValue): boolean {
  return looksRandom(value) || (isCredentialName(name) && value.length >= 6 && !/\s/.test(value))
}

export const isPasswordName = (name: string): boolean =>
  /(^|[\W_]|[a-z](?=P))([Pp]ass(word|wd|phrase|code)?|PASSWORD|[Pp]wd?)\d?(\W*|_?confirm\w*)$|(password|passwd)\d?$/.test(
    name,
  )

export const isIdName = (name: string): boolean =>
  /(^|[\W_])([cgp]?id|u?uid|guid|pk|number|slug)\]?$|[a-z]I[dD]$|_ID$|^ID$/.test(name)

/** A short name for the placeholder or the variable that replaces a value. */
export function placeholderNameOf(name: string): string {
  if (csrfName.test(name)) return 'csrf'
  if (isPasswordName(name)) return 'password'
  if (/token|auth|key|secret|request$/i.test(name)) return 'token'
  const words = name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_').toLowerCase()
  const word = words.match(/[a-z]{3,20}/g)?.at(-1) ?? 'item'
  return ['value', 'region', 'update', 'uuid'].includes(word) ? 'item' : word.replace(/(?<!s)s$/, '')
}

export const escapePattern = (text: string): string => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`)

/** The patterns that match the value after the one, two or three words that precede each of its occurrences. */
function patternsFor(text: string, value: string): readonly string[] {
  let group = String.raw`([^"'&<\s]+)`
  if (/^[\w.-]+$/.test(value)) group = value.includes('.') ? String.raw`([\w.-]+)` : String.raw`([\w-]+)`
  if (isCounter(value)) group = String.raw`(\d+)`
  const occurrences = text.matchAll(new RegExp(String.raw`(?<![\w.])${escapePattern(value)}(?!\w)`, 'g')).take(20)
  return occurrences.toArray().flatMap(({ index }) => {
    const before = text.slice(Math.max(0, index - 120), index)
    // A word with digits may be another token, or a number that changes.
    const contexts = [1, 2, 3].flatMap(
      (words) => new RegExp(String.raw`(?<!\w)(?:[A-Za-z_]{1,30}[^\w\n]{1,6}){${words}}$`).exec(before)?.[0] ?? [],
    )
    const patterns = contexts.filter(({ length }) => length >= 4).map((context) => escapePattern(context) + group)
    // Prefer a pattern that matches only this value. Any other works only as long as this value is its first match.
    const isExact = (pattern: string): boolean =>
      text.matchAll(new RegExp(pattern, 'g')).every((match) => match[1] === value)
    return patterns.find(isExact) ?? patterns.findLast((pattern) => new RegExp(pattern).exec(text)?.[1] === value) ?? []
  })
}

const quoteCss = (text: string): string => (/^[A-Za-z_][\w-]*$/.test(text) ? text : JSON.stringify(text))

/** A source, with the name of the cookie, member, header or field that it refers to. A pattern has no name. */
export interface NamedSource {
  readonly name: string
  readonly source: ValueSource
}

export const membersOf = memoize(({ response }: Exchange) => jsonValuesOf(response.body))

const fieldsOf = memoize(({ response }: Exchange) =>
  String(response.headers['content-type']).includes('html')
    ? selectElements('input[name], meta[name]', response.body)
    : [],
)

function elementSources(exchange: Exchange, value: string): readonly NamedSource[] {
  const { response } = exchange
  return fieldsOf(exchange).flatMap(({ name: tag, attribs }) => {
    if ((attribs['value'] ?? attribs['content']) !== value) return []
    const name = attribs['name']!
    const selector = `${tag}[name=${quoteCss(name)}]`
    // Each form of a page may have its own token.
    const forms = selectElements(`form:has(${selector})`, response.body).flatMap((form) =>
      ['id', 'action'].flatMap((key) => {
        const text = form.attribs[key]
        return text && !/\d/.test(text) ? `form[${key}=${quoteCss(text)}] ${selector}` : []
      }),
    )
    return [selector, ...forms].map((candidate) => ({ name, source: { selector: candidate } }))
  })
}

/** The value that a load client would capture from the response. */
export function capturedFrom({ response }: Exchange, source: ValueSource): string | undefined {
  const cookies = new Cookies()
  cookies.receive(response)
  return extract(source, response, { values: new Map(), cookies })
}

/** A list may have a value in hundreds of places, and testing one parses the whole response. */
const maxMembers = 5

function searchSources(exchange: Exchange, value: string): readonly NamedSource[] {
  const { response } = exchange
  const location = redirectOf(exchange) ?? response.headers.location ?? ''
  const headers = Object.entries(response.headers).filter(([name]) => name !== 'etag')
  const inCookies = cookiesSetBy(exchange).filter((cookie) => cookie.value === value)
  const inHeaders = headers.filter(([name, text]) => /token|[cx]srf|nonce|auth|id$/.test(name) && text === value)
  // Search only for the value's longest plain part, because HTML may escape its other characters.
  const isInBody = response.body.includes(value.split(/[^\w.-]/).toSorted((a, b) => b.length - a.length)[0]!)
  const candidates: NamedSource[] = [
    ...inCookies.map(({ name }) => ({ name, source: { cookie: name } })),
    ...inHeaders.map(([name]) => ({ name, source: { header: name } })),
    ...patternsFor(location, value).map((regex) => ({ name: 'id', source: { header: 'Location', regex } })),
  ]
  if (isInBody) {
    const members = membersOf(exchange).filter((member) => member.value === value && member.pointer !== '')
    candidates.push(
      ...members
        .toSorted((left, right) => left.pointer.split('/').length - right.pointer.split('/').length)
        .slice(0, maxMembers)
        .map(({ name, pointer }) => ({ name, source: pointer })),
      ...elementSources(exchange, value),
      ...patternsFor(response.body, value).map((regex) => ({ name: '', source: { regex } })),
      { name: '', source: { regex: String.raw`^\W*([\w.-]+)\W*$` } },
    )
  }
  const distinct = new Map(candidates.map((candidate) => [JSON.stringify(candidate.source), candidate]))
  return [...distinct.values()].filter(({ source }) => capturedFrom(exchange, source) === value)
}

const knownSourcesOf = memoize((_exchange: Exchange) => new Map<string, readonly NamedSource[]>())

/** The places from which a load client could capture the value, the most robust first. */
export function findSources(exchange: Exchange, value: string): readonly NamedSource[] {
  const known = knownSourcesOf(exchange)
  if (!known.has(value)) known.set(value, searchSources(exchange, value))
  return known.get(value)!
}
