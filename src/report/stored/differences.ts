// Compares a stored journal with a recomputed one and lists the differences by path.
import type { Journal } from '#schema/journal/journal.ts'
import { type RuleResult, withholdsPass } from '#schema/journal/rules.ts'
import { truncate } from '#schema/names.ts'

const maxDifferences = 20
const maxValueLength = 120

type Parts = ReadonlyMap<string, unknown>

/** Fields that can identify a list entry regardless of its position. */
const identityKeys = ['id', 'name', 'epoch', 'at'] as const

function isUniqueKey(list: readonly unknown[], name: (typeof identityKeys)[number]): boolean {
  const values = list.map((element) => (isObject(element) ? element[name] : undefined))
  return (
    values.every((value) => typeof value === 'string' || typeof value === 'number') &&
    new Set(values).size === values.length
  )
}

/** Returns null if the entries must be matched by index. */
function findIdentityKey(before: unknown, after: unknown): (typeof identityKeys)[number] | null {
  if (!Array.isArray(before) || !Array.isArray(after)) return null
  return identityKeys.find((name) => isUniqueKey(before, name) && isUniqueKey(after, name)) ?? null
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

/** Returns the children of an object or array by path segment; null for a scalar. */
function partsOf(value: unknown, name: (typeof identityKeys)[number] | null): Parts | null {
  if (!isObject(value)) return null
  if (!Array.isArray(value)) return new Map(Object.entries(value).map(([key, member]) => [keyed(key), member]))
  return new Map(
    value.map((element: unknown, index) => [
      `[${name !== null && isObject(element) ? String(element[name]) : index}]`,
      element,
    ]),
  )
}

/** Uses brackets for keys that are themselves paths, such as the keys of `unknown`. */
function keyed(key: string): string {
  return /^[\w-]+$/.test(key) ? `.${key}` : `[${key}]`
}

function formatValue(value: unknown): string {
  return truncate(JSON.stringify(value) ?? 'nothing', maxValueLength)
}

function collect(path: string, before: unknown, after: unknown, into: string[]): void {
  const name = findIdentityKey(before, after)
  const left = partsOf(before, name)
  const right = partsOf(after, name)
  if (left === null || right === null || Array.isArray(before) !== Array.isArray(after)) {
    if (JSON.stringify(before) !== JSON.stringify(after))
      into.push(
        `${path.replace(/^\./, '')}: the journal says ${formatValue(before)}, the raw files say ${formatValue(after)}`,
      )
    return
  }
  for (const key of new Set([...left.keys(), ...right.keys()]))
    collect(`${path}${key}`, left.get(key), right.get(key), into)
}

/** @returns a sentence for each of the first 20 differences, and how many more there are */
export function diffJournals(stored: unknown, recomputed: unknown): readonly string[] {
  const found: string[] = []
  collect('', stored, recomputed, found)
  const rest = found.length - maxDifferences
  return rest > 0 ? [...found.slice(0, maxDifferences), `and ${rest} more`] : found
}

/** Paths of the journal's free-text fields, including those of each data set. */
const prosePath =
  /\.(rules\..*\.(reason|target)|incidents\.\d+\.(title|diagnosis\..+)|cells\.\d+\.reason|weaknesses\.\d+\.(summary|fix)|advice\.\d+\.remedy\..+|collection\.[^.]+\.reason|tables\.\d+\.(title|note)|(consistency|steering)\..*\.(reason|summary|text|title)|(unknown|unverified)\..+)$/

/** Replaces free text in `stored` with the text at the same position in `recomputed`. */
function adoptWording(stored: unknown, recomputed: unknown, path: string): unknown {
  if (typeof stored === 'string' && typeof recomputed === 'string') return prosePath.test(path) ? recomputed : stored
  if (!isObject(stored) || !isObject(recomputed)) return stored
  const adopt = (value: unknown, key: string | number): unknown =>
    adoptWording(value, recomputed[key], `${path}.${key}`)
  // Positions do not correspond if an entry was added or removed.
  if (Array.isArray(stored)) return stored.length === recomputed['length'] ? stored.map(adopt) : stored
  return Object.fromEntries(Object.entries(stored).map(([key, value]) => [key, adopt(value, key)]))
}

/** Compares numbers, statuses, IDs and structure, but not the wording of messages. Returns no messages if they match. */
export function diffJournalResults(stored: unknown, recomputedJson: string): readonly string[] {
  if (stored === null) return ['journal.json is not valid JSON']
  const recomputed: unknown = JSON.parse(recomputedJson)
  return diffJournals(adoptWording(stored, recomputed, ''), recomputed)
}

function mainResultsOf({ verdict, requests, ackedWrites, rto, rpo, cases = [] }: Journal): object {
  const ofCases = cases.map(({ name, journal }) => ({ name, ...(journal && mainResultsOf(journal)) }))
  return { verdict, requests, ackedWrites, rto, rpo, cases: ofCases }
}

/** Lists the rules that fail or are unknown in one journal, and have another status in the other. */
function diffRules(stored: Journal, recomputed: Journal): readonly string[] {
  const ids = new Set([...stored.rules, ...recomputed.rules].filter(withholdsPass).map(({ id }) => id))
  return [...ids].flatMap((id) => {
    const isRule = (result: RuleResult): boolean => result.id === id
    const [before, after] = [stored.rules.find(isRule), recomputed.rules.find(isRule)]
    if (before?.status === after?.status) return []
    const now = after === undefined ? 'this release has no such rule' : `it is now ${after.status}: ${after.reason}`
    return `${id}: the journal says ${before?.status ?? 'nothing'}, and ${now}`
  })
}

/** Compares the journal of an earlier release, which has other keys and rules, with a recomputed one. */
export function diffMainResults(stored: Journal, recomputed: Journal): readonly string[] {
  return [...diffJournals(mainResultsOf(stored), mainResultsOf(recomputed)), ...diffRules(stored, recomputed)]
}
