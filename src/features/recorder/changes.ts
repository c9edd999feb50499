// Divides the changes of a visit between the recorded item and the `setup` of a new world.
import {
  describeExchange,
  type Exchange,
  isReading,
  isReplayable,
  type NamedValue,
  pathOnly,
  type Recording,
  redirectOf,
  sends,
  sendsMarker,
  urlPartsOf,
} from './exchange.ts'
import { actionOf, findLogin, idsIn, type ItemId, sendsPassword } from './roles.ts'
import { findSources, isCounter, isIdName, membersOf, type NamedSource, placeholderNameOf } from './values.ts'

export interface Changes {
  /** The changes that a new world repeats once. */
  readonly ofSetup: readonly Exchange[]
  /** The other changes of the recorded item. */
  readonly ofItem: readonly Exchange[]
}

export const isChange = (exchange: Exchange): boolean => isReplayable(exchange) && !isReading(exchange)

/** Many apps have one path for all changes, and select each by a parameter. */
export function nameOfChange(change: Exchange): string {
  const action = actionOf(change)
  return /^[a-z_ -]{1,40}$/i.test(action) ? `${describeExchange(change)} (${action})` : describeExchange(change)
}

function shows(exchange: Exchange, value: string): boolean {
  if (!exchange.response.body.includes(value)) return false
  const members = membersOf(exchange)
  return members.length === 0 || members.some((member) => member.value === value)
}

function isNew({ exchanges }: Recording, change: Exchange, value: string): boolean {
  return !exchanges.slice(0, exchanges.indexOf(change)).some((earlier) => shows(earlier, value))
}

const segmentsOf = (path: string) => urlPartsOf(path).filter(({ isSegment, value }) => isSegment && value !== '')

/** The word before the last number in a path, or else its last word, such as `issue` for /projects/1/issues. */
function kindIn(path: string): string {
  const last = segmentsOf(path).at(-1)
  return placeholderNameOf((last && (isCounter(last.value) ? last.name : last.value))?.replace(/\.\w+$/, '') ?? '')
}

/**
 * The place in a change's response of the ID of the item that it has created. A number also occurs as the ID of other
 * things, so the request that sends it must call it by the item's kind.
 */
export function findCreatedId(recording: Recording, change: Exchange, sent: NamedValue): NamedSource | undefined {
  const sources = findSources(change, sent.value).filter(({ name }) => isIdName(name))
  if (sources.length === 0) return undefined
  if (!isCounter(sent.value)) return isNew(recording, change, sent.value) ? sources[0] : undefined
  const own = sources.find(({ name, source }) => {
    const isNested = typeof source === 'string' && source.split('/').length > 3
    return /^_?(id|pk|number)$/i.test(name) && !isNested
  })
  const isEcho = segmentsOf(change.path).at(-1)?.value === sent.value
  const isOfKind = [pathOnly(change), redirectOf(change) ?? ''].some(
    (path) => kindIn(path) === placeholderNameOf(sent.name),
  )
  return !isEcho && (isOfKind || /^_?id$/i.test(sent.name)) ? own : undefined
}

/** @param ofWrite the requests that are a part of the write */
export function findChanges(recording: Recording, write: Exchange, ofWrite: readonly Exchange[]): Changes {
  const { exchanges } = recording
  const login = findLogin(recording, write)
  const isLogin = (exchange: Exchange): boolean => exchange.path === login?.path && sendsPassword(recording, exchange)
  const creators = ofWrite.filter(isChange)
  // A random ID also counts inside a longer text, such as a link.
  const randomIds = creators.flatMap((creator) => createdIdsOf(recording, creator))
  function concernsItem(change: Exchange): boolean {
    const earlier = creators.filter((creator) => exchanges.indexOf(creator) < exchanges.indexOf(change))
    const sendsId = idsIn(change).some((sent) => earlier.some((creator) => findCreatedId(recording, creator, sent)))
    return sendsId || randomIds.some(({ value }) => sends(change, value)) || sendsMarker(change, recording)
  }
  const changes = exchanges.filter(
    (exchange) => isChange(exchange) && !isLogin(exchange) && !ofWrite.includes(exchange),
  )
  const { ofSetup = [], ofItem = [] } = Object.groupBy(changes, (change) =>
    concernsItem(change) ? 'ofItem' : 'ofSetup',
  )
  return { ofSetup, ofItem }
}

/** The new IDs in the response to a change that later requests send, apart from counters. */
export function createdIdsOf(recording: Recording, change: Exchange): readonly ItemId[] {
  const { exchanges } = recording
  const sent = exchanges.slice(exchanges.indexOf(change) + 1).flatMap(idsIn)
  return [...Map.groupBy(sent, ({ value }) => value).values()].flatMap(([first]) => {
    const found = isCounter(first!.value) ? undefined : findCreatedId(recording, change, first!)
    if (found === undefined) return []
    return [{ name: segmentsOf(change.path).at(-1)?.value ?? '', value: first!.value, source: found.source }]
  })
}
