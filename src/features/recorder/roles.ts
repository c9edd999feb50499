// Selects the requests of a recording that may be its login, its write, its update, a read, or a page that is worth measuring.
import type { ValueSource } from '#schema/load/http-template.ts'
import { findSecretSpans } from '#util/secret-patterns.ts'
import { isHarmless, shapeOf } from '#compose/search/links.ts'
import { isComparable } from '#compose/state/collect.ts'
import {
  bodyValuesOf,
  type Exchange,
  isDownload,
  isScript,
  isReading,
  isReplayable,
  type NamedValue,
  pathOnly,
  type Recording,
  sends,
  sendsMarker,
  urlPartsOf,
} from './exchange.ts'
import { Inputs } from './inputs.ts'
import { findSources, isIdName, isPasswordName, isUuid, looksRandom } from './values.ts'

const maxCompletionSteps = 3
/** A page may poll one URL with a changing parameter. */
const maxPagesPerShape = 5
/** Matches a date in a URL. Such a permalink is not usable as a read, because it would find only that day's items. */
const date = /\b20\d\d[/-][01]\d\b/
const loginWord = /(log|sign)[-_]?(in|on)|auth|session|token/i
/** An editor sends its text to such endpoints before the user saves it. */
const draftWord = /autosave|stash|preview|validat|search|suggest|check|heartbeat|markup|render|lock/i

/** The passwords in a text such as a GraphQL document. */
export function inlinePasswordsOf(text: string): readonly string[] {
  return findSecretSpans(text)
    .filter(([start]) => /pass\w*\W{1,6}$/i.test(text.slice(0, start)))
    .map((span) => text.slice(...span))
}

const isNamedPassword = ({ name, value }: NamedValue): boolean =>
  value !== '' && (isPasswordName(name) || name === 'client_secret' || inlinePasswordsOf(value).length > 0)

export function sendsPassword(recording: Recording, exchange: Exchange): boolean {
  const { passwords } = Inputs.of(recording)
  return bodyValuesOf(exchange).some((sent) => isNamedPassword(sent) || passwords.includes(sent.value))
}

/**
 * Finds the last login before a request, because earlier attempts may have been mistyped. Sign-up forms have passwords
 * too.
 */
export function findLogin(recording: Recording, before: Exchange): Exchange | undefined {
  const { exchanges } = recording
  const earlier = exchanges
    .slice(0, exchanges.indexOf(before))
    .filter((exchange) => isReplayable(exchange) && exchange.method !== 'GET' && !sendsMarker(exchange, recording))
  const named = earlier.filter((exchange) => bodyValuesOf(exchange).some(isNamedPassword))
  // The name is the better evidence, because a weak password may equal the value of another field.
  const typed = earlier.filter((exchange) => sendsPassword(recording, exchange))
  const attempts = named.length > 0 ? named : typed
  return attempts.findLast(({ path }) => loginWord.test(path)) ?? attempts.at(-1)
}

/** Keeps the first of the requests that run the same code. */
function distinct(exchanges: readonly Exchange[], detailOf: (exchange: Exchange) => string): readonly Exchange[] {
  const groups = Map.groupBy(
    exchanges,
    (exchange) => `${exchange.method} ${shapeOf(exchange.path)} ${detailOf(exchange)}`,
  )
  return [...groups.values()].map(([first]) => first!)
}

/** The action that a request selects by a parameter, such as `action=list`, as many apps do. */
export function actionOf(exchange: Exchange): string {
  return [...urlPartsOf(exchange.path), ...bodyValuesOf(exchange)]
    .filter(
      ({ name, value }) => /(action|task|page|view|route|method|operationName|do)$/.test(name) && !/\d/.test(value),
    )
    .map(({ value }) => value)
    .join(' ')
}

function withDraftsLast(exchanges: readonly Exchange[]): readonly Exchange[] {
  const isDraft = (exchange: Exchange): number =>
    Number(draftWord.test(exchange.path.replaceAll(/checkout|block/gi, '') + actionOf(exchange)))
  return distinct(exchanges, actionOf).toSorted((left, right) => isDraft(left) - isDraft(right))
}

/** The requests that may have stored the marker, the most likely first. Later ones often update the same item. */
export function findWrites({ exchanges, marker }: Recording): readonly Exchange[] {
  const senders = exchanges.filter((exchange) => isReplayable(exchange) && sends(exchange, marker))
  const changing = senders.filter((exchange) => !isReading(exchange))
  // Some apps act on a GET request.
  return withDraftsLast(changing.length > 0 ? changing : senders)
}

/** The changes that directly follow a write without repeating its text, as a confirmation or the last step of a wizard does. */
export function findCompletions(recording: Recording, write: Exchange): readonly (readonly Exchange[])[] {
  const { exchanges } = recording
  const following = exchanges
    .slice(exchanges.indexOf(write) + 1)
    .filter((exchange) => isReplayable(exchange) && !isReading(exchange) && !draftWord.test(pathOnly(exchange)))
    .slice(0, maxCompletionSteps)
  return following.flatMap((exchange, index) =>
    sendsMarker(exchange, recording) ? [] : [following.slice(0, index + 1)],
  )
}

/**
 * The changes of the item that may belong to each write: one of each kind, apart from its edits. A further request like
 * the write has only saved the item again.
 */
export function findFurtherSteps(
  recording: Recording,
  write: Exchange,
  ofItem: readonly Exchange[],
): readonly Exchange[] {
  const { exchanges, editMarker } = recording
  const later = ofItem.filter(
    (change) =>
      exchanges.indexOf(change) > exchanges.indexOf(write) && change.method !== 'DELETE' && !sends(change, editMarker),
  )
  return distinct([write, ...later], actionOf).slice(1)
}

/** The recorded item's ID, with the name under which a request sent it, and its place in the response to the write. */
export interface ItemId extends NamedValue {
  readonly source: ValueSource
}

/** A request for the recorded item. It has no `id` if it selects the item by a marker. */
export interface ItemRequest {
  readonly exchange: Exchange
  readonly id?: ItemId | undefined
}

/**
 * The values in a URL that may be the item's ID. A page number or the ID of a parent would find the item only while a
 * list is short.
 */
export function idsIn(exchange: Exchange): readonly NamedValue[] {
  const parts = urlPartsOf(exchange.path).filter(
    ({ name, value, isSegment }) => isSegment || isIdName(name) || isUuid(value) || /^p(ost)?$/.test(name),
  )
  const values = [...bodyValuesOf(exchange).filter(({ name }) => isIdName(name)), ...parts]
  return values.filter(({ value }) => /^[\w-]*\d$/.test(value) || looksRandom(value))
}

export const sendsId = (exchange: Exchange, id: NamedValue | undefined): boolean =>
  idsIn(exchange).some(({ value }) => value === id?.value)

/**
 * The places of an ID in the response to a write. Fields that are named like an ID come first, because a regular
 * expression may match the same number by chance.
 */
function idSources(write: Exchange, value: string): readonly ValueSource[] {
  const sources = findSources(write, value)
  const named = sources.filter(({ name }) => isIdName(name) || looksRandom(value))
  const isOwn = ({ name }: { name: string }): number => Number(/^_?(id|uuid|pk|number)$/i.test(name))
  const patterns = sources.filter(({ name }) => name === '')
  return [...named.toSorted((left, right) => isOwn(right) - isOwn(left)).slice(0, 2), ...patterns.slice(0, 2)].map(
    ({ source }) => source,
  )
}

/** The ways in which a request may select the item by an ID that the write has returned. */
function byId({ marker }: Recording, write: Exchange, exchange: Exchange): readonly ItemRequest[] {
  const sent = idsIn(exchange).findLast(({ value }) => value !== marker && idSources(write, value).length > 0)
  if (sent === undefined) return []
  const { name, value } = sent
  return idSources(write, value).map((source) => ({ exchange, id: { name, value, source } }))
}

/** Whether the request has a marker only as a parameter or in its body. An item's own page has it in its path. */
export function isSearch(exchange: Exchange, recording: Recording): boolean {
  return sendsMarker(exchange, recording) && !pathOnly(exchange).toLowerCase().includes(recording.marker.toLowerCase())
}

/** The later requests that asked for the saved item and received it or its file, its own pages and the lightest first. */
export function findReads(recording: Recording, write: Exchange): readonly ItemRequest[] {
  const { exchanges, marker, editMarker } = recording
  const showsItem = ({ response }: Exchange): boolean =>
    [marker, editMarker].some((text) => response.body.toLowerCase().includes(text.toLowerCase()))
  const showing = exchanges
    .slice(exchanges.indexOf(write) + 1)
    .filter((exchange) => isReading(exchange) && exchange.response.status === 200)
    .filter((exchange) => isDownload(exchange) || showsItem(exchange))
    // The query of a download often has the time of the latest change, which only defeats the browser's cache.
    .filter((exchange) => !date.test(isDownload(exchange) ? pathOnly(exchange) : exchange.path))
  const reads = distinct(showing, (exchange) => `${actionOf(exchange)} ${sendsMarker(exchange, recording)}`).flatMap(
    (exchange) => (sendsMarker(exchange, recording) ? [{ exchange }] : byId(recording, write, exchange)),
  )
  // A query with the ID may return something else that quotes the item, such as its history.
  const isQuery = ({ exchange, id }: ItemRequest): number => Number(!pathOnly(exchange).includes(id?.value ?? marker))
  const lengthOf = ({ exchange }: ItemRequest): number => exchange.response.body.length
  return reads.toSorted((left, right) => isQuery(left) - isQuery(right) || lengthOf(left) - lengthOf(right))
}

/**
 * The requests that may have stored the edit, the most likely first.
 * @param id the item's ID, if a read has established it
 */
export function findUpdates(recording: Recording, write: Exchange, id: ItemId | undefined): readonly ItemRequest[] {
  const { exchanges, marker, editMarker } = recording
  const edits = exchanges
    .slice(exchanges.indexOf(write) + 1)
    .filter((exchange) => isReplayable(exchange) && !isReading(exchange) && sends(exchange, editMarker))
  return withDraftsLast(edits).flatMap((exchange) => {
    const byKey = sends(exchange, marker) ? [{ exchange, id }] : []
    if (id === undefined) return [...byId(recording, write, exchange).slice(0, 1), ...byKey]
    return sendsId(exchange, id) ? [{ exchange, id }] : byKey
  })
}

/** The GET requests that may show the app's data, on the host of the write. The latest come first. */
export function findComparablePages(recording: Recording, write: Exchange): readonly Exchange[] {
  const pages = recording.exchanges
    .filter(({ method, origin, response }) => method === 'GET' && origin === write.origin && response.status === 200)
    .filter(({ response }) => !isScript(response.headers['content-type'] ?? ''))
    .filter((exchange) => isComparable(exchange.path) && !loginWord.test(pathOnly(exchange)))
  const byPath = [...Map.groupBy(pages, ({ path }) => path).values()].map(([first]) => first!)
  const byShape = Map.groupBy(byPath, (page) => `${shapeOf(page.path)} ${actionOf(page)}`)
  const kept = new Set([...byShape.values()].flatMap((alike) => alike.slice(0, maxPagesPerShape)))
  return byPath.filter((page) => kept.has(page)).toReversed()
}

/** The pages and queries that a logged-in user can repeat in a new world, which lacks the saved item. */
export function findPages(recording: Recording, write: Exchange): readonly Exchange[] {
  const { exchanges, marker } = recording
  const login = findLogin(recording, write)
  const needsItem = (exchange: Exchange): boolean =>
    sendsMarker(exchange, recording) ||
    (exchanges.indexOf(exchange) > exchanges.indexOf(write) &&
      idsIn(exchange).some(
        ({ value }) => exchange.response.body.includes(marker) || idSources(write, value).length > 0,
      ))
  const pages = exchanges
    .slice(login === undefined ? 0 : exchanges.indexOf(login) + 1)
    .filter((exchange) => isReading(exchange) && exchange.response.status === 200 && !needsItem(exchange))
    .filter((exchange) => !isDownload(exchange) && isHarmless(exchange.path) && !loginWord.test(pathOnly(exchange)))
  return distinct(pages, actionOf)
}
