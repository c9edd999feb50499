// Compares what a visit has stored with what its replay has stored. Pure.
import { isUtf8 } from 'node:buffer'
import { digestOf } from '#compose/state/list-files.ts'
import { toPrintable } from '#schema/names.ts'
import { formatFirstFew, formatList } from '#schema/values.ts'
import { memoize } from '#util/memoize.ts'
import { isChange, nameOfChange } from './changes.ts'
import { bodyValuesOf, type Exchange, isReplayable, type Recording, type StoredChanges } from './exchange.ts'
import { Inputs } from './inputs.ts'
import { escapePattern, isPasswordName, isToken } from './values.ts'

/** The data of a world at one moment. */
export interface StoredData extends Omit<StoredChanges, 'changed'> {
  /** The digest of each place. */
  readonly places: Readonly<Record<string, string>>
}

export interface Proof {
  /** A sentence for each part of the visit's data that the replay lacks. */
  readonly gaps: readonly string[]
  /** The services whose data could not be compared. */
  readonly unlisted: readonly string[]
  /** Whether the replay has each change of the visit. */
  readonly hasAllChanges: boolean
}

const maxNamed = 5
const minTextLength = 4
/** Limits the search, which compares each row with each text. */
const maxTexts = 500

interface SentText {
  readonly exchange: Exchange
  readonly name: string
  readonly text: string
}

/**
 * The longest run of plain words in each value that the user has typed. An app may escape the other characters. A text
 * that the app had already sent to the browser is one of its own words.
 */
const listSentTexts = memoize((recording: Recording): readonly SentText[] => {
  const { exchanges, scripts } = recording
  const isTyped = ({ exchange, text }: SentText): boolean =>
    !exchanges.slice(0, exchanges.indexOf(exchange)).some(({ response }) => response.body.includes(text)) &&
    !scripts.some((script) => script.includes(text))
  const { passwords } = Inputs.of(recording)
  const markers = new RegExp(`${escapePattern(recording.marker)}|${escapePattern(recording.editMarker)}`, 'gi')
  const sent = recording.exchanges.filter(isChange).flatMap((exchange) =>
    bodyValuesOf(exchange).flatMap(({ name, value }) => {
      if (isToken({ name, value }) || isPasswordName(name) || passwords.includes(value)) return []
      const runs = value.replaceAll(markers, '\n').match(/[A-Za-z]+( [A-Za-z]+)*/g) ?? []
      const [text = ''] = runs.toSorted((left, right) => right.length - left.length)
      return text.length < minTextLength ? [] : { exchange, name, text }
    }),
  )
  const distinct = [...Map.groupBy(sent, ({ text }) => text).values()].map(([first]) => first!)
  return distinct.slice(0, maxTexts).filter(isTyped)
})

export const textsToFind = (recording: Recording): readonly string[] => listSentTexts(recording).map(({ text }) => text)

function listUploads({ fields, body, method }: Exchange): readonly Buffer[] {
  if (fields === undefined) return method === 'PUT' || !isUtf8(body) ? [body] : []
  return fields.flatMap(([, value]) => (typeof value === 'string' ? [] : [value.content]))
}

/** @param periods the data at the start and at the end of each period that counts, the latest last */
export function changesIn(...periods: readonly (readonly [before: StoredData, after: StoredData])[]): StoredChanges {
  const changed = periods.flatMap(([before, after]) =>
    Object.keys({ ...before.places, ...after.places }).filter((place) => before.places[place] !== after.places[place]),
  )
  const { texts, files } = periods.at(-1)![1]
  const unlisted = periods.flat().flatMap((data) => data.unlisted)
  return { changed: [...new Set(changed)].toSorted(), texts, files, unlisted: [...new Set(unlisted)] }
}

/** Keeps only the files that the visit has uploaded, because a volume may have many others. */
export function changesOfVisit(recording: Recording, before: StoredData, after: StoredData): StoredChanges {
  const uploads = new Set(recording.exchanges.filter(isChange).flatMap(listUploads).map(digestOf))
  const changes = changesIn([before, after])
  return { ...changes, files: changes.files.filter((digest) => uploads.has(digest)) }
}

/**
 * One sentence for each kind of data that the replay lacks. They have no value of the visit.
 * @param ofWrite the requests of the workload, whose uploads have other contents each time
 */
export function findGaps(
  recording: Recording,
  visit: StoredChanges,
  replay: StoredChanges,
  ofWrite: readonly Exchange[],
): readonly string[] {
  const isListed = (place: string): boolean => !replay.unlisted.includes(place.split(':')[0]!)
  const unchanged = visit.changed.filter((place) => isListed(place) && !replay.changed.includes(place))
  const gaps = unchanged.length === 0 ? [] : [`The visit changed ${formatList(unchanged)}, but its replay did not.`]

  const lacking = listSentTexts(recording).flatMap(({ exchange, name, text }) => {
    const tables = visit.changed.filter((place) => isListed(place) && !unchanged.includes(place))
    const table = tables.find((place) => visit.texts[place]?.includes(text) && !replay.texts[place]?.includes(text))
    return table === undefined ? [] : { source: `${nameOfChange(exchange)} stored in ${table}`, name }
  })
  for (const [source, fields] of Map.groupBy(lacking, (field) => field.source)) {
    const names = formatList([...new Set(fields.map(({ name }) => `"${name}"`))])
    gaps.push(`The replay lacks the text of ${names}, which ${source}.`)
  }

  const isLost = (digest: string): boolean => visit.files.includes(digest) && !replay.files.includes(digest)
  for (const change of recording.exchanges.filter((exchange) => isChange(exchange) && !ofWrite.includes(exchange)))
    if (listUploads(change).some((content) => content.length > 0 && isLost(digestOf(content))))
      gaps.push(`The replay lacks the file that ${nameOfChange(change)} uploaded.`)
  return [...new Set(gaps)]
}

/** A request that ended in an error of the server may still have stored something, and so may one that no template can send. */
const isLostChange = (exchange: Exchange): boolean =>
  !['GET', 'HEAD', 'OPTIONS'].includes(exchange.method) &&
  !isReplayable(exchange) &&
  (exchange.response.status < 300 || exchange.response.status >= 500)

/** @param omitted the changes that were left out */
export function proofOf(
  recording: Recording,
  replay: StoredChanges,
  { ofWrite, omitted }: Readonly<Record<'ofWrite' | 'omitted', readonly Exchange[]>>,
): Proof {
  const visit = recording.stored!
  const gaps = [...findGaps(recording, visit, replay, ofWrite)]
  const names = [...new Set([...recording.exchanges.filter(isLostChange), ...omitted].map(nameOfChange))]
  if (gaps.length > 0 && names.length > 0) gaps.push(`The recording left out ${formatFirstFew(names, maxNamed)}.`)
  const unlisted = [...new Set([...visit.unlisted, ...replay.unlisted])]
  return {
    gaps: gaps.map((gap) => toPrintable(gap.replaceAll(/\s+/g, ' '))),
    unlisted,
    hasAllChanges: names.length === 0,
  }
}
