// An unquoted scalar such as 16.10 has two readings: a number and a text. Only a schema knows which one is wanted, so
// the other reading is tried wherever a schema rejects the default one.
import { isMap, isScalar, isSeq, type Scalar } from 'yaml'
import { z } from 'zod'

type Path = readonly PropertyKey[]
type Container = Record<PropertyKey, unknown>

/** Returns the paths of the values that are invalid. */
export type Check = (data: unknown) => readonly Path[]

/** Whether this is an integer whose digits would change if it became a number, such as 0123, +49 or 0x1F. */
function isInexactInteger(text: string): boolean {
  return /^([-+]?\d+|0o[0-7]+|0x[\da-fA-F]+)$/.test(text) && String(Number(text)) !== text
}

/** A scalar as it was written. */
export function textOf({ value, source }: Scalar): string {
  const isConverted = typeof value === 'number' || typeof value === 'boolean'
  return isConverted && source !== undefined ? source : String(value)
}

/** Makes text the default reading of an inexact integer. That matters where any type is valid, as in a JSON body. */
export function keepDigits(scalar: Scalar): void {
  if (typeof scalar.value === 'number' && isInexactInteger(textOf(scalar))) scalar.value = textOf(scalar)
}

/** Converts a node without aliases to plain data, in which each scalar has its other reading, if there is one. */
export function otherReadingOf(node: unknown): unknown {
  if (isSeq(node)) return node.items.map(otherReadingOf)
  if (isMap(node)) return Object.fromEntries(node.items.map(({ key, value }) => [String(key), otherReadingOf(value)]))
  if (!isScalar(node)) return node
  const { value } = node
  if (typeof value === 'number' || typeof value === 'boolean') return textOf(node)
  return typeof value === 'string' && isInexactInteger(value) ? Number(value) : value
}

function pathsOf(issue: z.core.$ZodIssue): readonly Path[] {
  const nested = issue.code === 'invalid_union' ? issue.errors.flat().flatMap(pathsOf) : []
  return [issue.path, ...nested.map((path) => [...issue.path, ...path])]
}

export function checkWith(schema: z.core.$ZodType): Check {
  return (data) => z.safeParse(schema, data).error?.issues.flatMap(pathsOf) ?? []
}

const isContainer = (value: unknown): value is Container => typeof value === 'object' && value !== null

/** The place of a scalar that has two readings. */
interface Choice {
  readonly parent: Container
  readonly key: PropertyKey
  readonly first: unknown
  readonly other: unknown
}

/** Returns the scalars at the paths, by path. A scalar may be the short form of a mapping, so a path can lead past it. */
function findChoices(data: unknown, otherReading: unknown, paths: readonly Path[]): ReadonlyMap<string, Choice> {
  const choices = new Map<string, Choice>()
  for (const path of paths) {
    let parent = data
    let others = otherReading
    for (const [index, key] of path.entries()) {
      if (!isContainer(parent) || !isContainer(others)) break
      const [first, other] = [parent[key], others[key]]
      if ([first, other].every((value) => ['string', 'number', 'boolean'].includes(typeof value)))
        choices.set(JSON.stringify(path.slice(0, index + 1)), { parent, key, first, other })
      parent = first
      others = other
    }
  }
  return choices
}

/**
 * Returns the data with the other reading of each scalar for which `check` accepts only that reading.
 * @param otherReading the same data, from `otherReadingOf`
 */
export function chooseReadings(data: unknown, otherReading: unknown, check: Check): unknown {
  const rejected = check(data)
  if (rejected.length === 0) return data
  const chosen = structuredClone(data)
  const choices = findChoices(chosen, otherReading, rejected)
  if (choices.size === 0) return data
  for (const { parent, key, other } of choices.values()) parent[key] = other
  // If neither reading is valid, the error must describe the default one.
  const stillRejected = findChoices(chosen, otherReading, check(chosen))
  for (const [path, { parent, key, first }] of choices) if (stillRejected.has(path)) parent[key] = first
  return chosen
}
