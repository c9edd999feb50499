// Converts schema errors to one-line messages with the path, the expected value and the actual value.
import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import type { Located, Problem, SchemaProblem } from '#schema/problem.ts'
import { toPrintable, truncate } from '#schema/names.ts'
import { UserError } from '#util/errors.ts'
import { faultKinds } from '#chaos/library.ts'
import { formatPath } from '#schema/runbook/runbook-steps.ts'
import { suggestWord } from './suggest-word.ts'

export function problemText(problem: Problem): string {
  const text = 'message' in problem ? problem.message : `${problem.expected}, found ${problem.found}`
  return problem.note === undefined ? text : `${text} (${problem.note})`
}

/** Formats a problem as `load.rate: expected …, found …`. */
export function formatProblem(problem: Problem): string {
  const { path } = problem
  const text = problemText(problem)
  return path.length === 0 ? text : `${formatPath(path)}: ${text}`
}

export const maxReportedProblems = 100

/** The longest message. Without a limit, it could quote arbitrarily long input. */
const maxLineLength = 1000

/** Truncates the middle, because the location and the explanation are at the two ends. */
function withoutMiddle(line: string): string {
  return line.length > maxLineLength ? `${line.slice(0, maxLineLength / 2)}…${line.slice(-maxLineLength / 2)}` : line
}

/** An invalid runbook or other YAML input. The message has one line per problem. */
export class RunbookInvalid extends UserError {
  readonly problems: readonly string[]
  /** @param more the number of omitted problems */
  constructor(messages: readonly string[], more = 0) {
    const lines = messages.map((message) => withoutMiddle(toPrintable(message.replaceAll('\n', ' '))))
    const problems = more > 0 ? [...lines, `and ${more} more problems`] : lines
    super(problems.join('\n'))
    this.name = 'RunbookInvalid'
    this.problems = problems
  }
}

export function valueAt(root: unknown, path: readonly PropertyKey[]): unknown {
  let value = root
  // A string may be the short form of a mapping, such as `links: 20ms`.
  for (const key of path)
    if (typeof value !== 'string') value = (value as Record<PropertyKey, unknown> | null | undefined)?.[key]
  return value
}

/** Limits the cost of deduplication, which is quadratic. */
const maxIssues = 500

function formatValue(value: unknown): string {
  if (value === undefined || value === null) return 'nothing'
  if (typeof value === 'number') return String(value)
  // JSON.stringify would print non-finite numbers as null.
  const text = JSON.stringify(value, (_key, member: unknown) =>
    typeof member === 'number' && !Number.isFinite(member) ? String(member) : member,
  )
  return truncate(text)
}

/** Unwraps defaults, optionals and transforms, and returns the underlying schema. */
function inner(schema: z.core.$ZodType): z.core.$ZodType {
  const def = schema._zod.def as { readonly innerType?: z.core.$ZodType; readonly in?: z.core.$ZodType }
  const next = def.innerType ?? def.in
  return next === undefined ? schema : inner(next)
}

/** The keys that an object at `path` may have; empty if there is no object. */
function keysAt(schema: z.core.$ZodType, path: readonly PropertyKey[], value: unknown): readonly string[] {
  const here = inner(schema)
  const [key, ...rest] = path
  if (here instanceof z.ZodDiscriminatedUnion) {
    const discriminator = here.def.discriminator
    const wanted = (value as Record<string, unknown> | null)?.[discriminator]
    const option = here.options.find((variant) => {
      const literal =
        variant instanceof z.ZodObject ? (variant.shape as Record<string, z.ZodType>)[discriminator] : undefined
      return literal?._zod.values?.has(wanted as string) === true
    })
    return option === undefined ? [] : keysAt(option, path, value)
  }
  if (here instanceof z.ZodUnion) {
    const options = here.options.map((option) => keysAt(option, path, value))
    return options.find((option) => option.length > 0) ?? []
  }
  if (here instanceof z.ZodArray)
    return key === undefined ? [] : keysAt(here.element, rest, Array.isArray(value) ? value[Number(key)] : undefined)
  if (here instanceof z.ZodRecord && key === undefined)
    return here.keyType instanceof z.ZodEnum ? here.keyType.options.map(String) : []
  if (here instanceof z.ZodRecord && key !== undefined)
    return keysAt(here.valueType, rest, (value as Record<PropertyKey, unknown> | null)?.[key])
  if (!(here instanceof z.ZodObject)) return []
  const shape = here.shape as Record<string, z.core.$ZodType>
  if (key === undefined) return Object.keys(shape)
  const child = shape[String(key)]
  return child === undefined ? [] : keysAt(child, rest, (value as Record<PropertyKey, unknown> | null)?.[key])
}

const typeNames: Readonly<Record<string, string>> = {
  object: 'a mapping',
  array: 'a list',
  record: 'a mapping',
  string: 'text',
  int: 'a whole number',
  boolean: 'true or false',
}

const nameOfType = (type: string): string => typeNames[type] ?? `a ${type}`

/** Shows the form of a mapping by its required keys, or else by its first key. Empty for any other schema. */
function exampleOf(schema: unknown): string {
  if (schema instanceof z.ZodRecord) return ' such as { NAME: … }'
  if (!(schema instanceof z.ZodObject)) return ''
  const shape: Readonly<Record<string, z.ZodType>> = schema.shape
  const keys = Object.keys(shape)
  const required = keys.filter((key) => !shape[key]!.safeParse(undefined).success)
  const shown = required.length > 0 ? required : keys.slice(0, 1)
  return ` such as { ${shown.map((key) => `${key}: …`).join(', ')} }`
}

/** The types of which the value should have had one; empty if its type is not the problem. */
function wantedTypes(issue: z.core.$ZodIssue): readonly string[] {
  if (issue.code === 'invalid_type') return [issue.expected]
  if (issue.code !== 'invalid_union') return []
  return issue.errors.flat().flatMap((nested) => (nested.path.length === 0 ? wantedTypes(nested) : []))
}

/** Describes a value of the wrong type, and the YAML syntax that probably gave it that type. */
function describeWrongType(issue: z.core.$ZodIssue, value: unknown): Pick<SchemaProblem, 'foundType' | 'note'> {
  const wanted = wantedTypes(issue)
  const type = Array.isArray(value) ? 'array' : typeof value
  if (wanted.length === 0 || wanted.includes(type) || value === undefined || value === null) return {}
  const foundType = nameOfType(type)
  const isPair = type === 'object' && Object.keys(value).length === 1
  if (isPair && wanted.includes('string') && !wanted.includes('record'))
    return { foundType, note: 'YAML reads a colon and a space as a mapping; remove the space, or quote the value' }
  if (type !== 'array' && wanted.every((other) => other === 'array'))
    return { foundType, note: 'write a single entry in brackets too, as in [ENTRY]' }
  return { foundType }
}

/** Returns the default message for a validation issue. It is used if the schema defines no custom message. */
function expectedOf(issue: z.core.$ZodRawIssue): string {
  // For an invalid key, the nested issue has the specific message.
  const [ofKey] = issue.code === 'invalid_key' ? issue.issues : []
  if (ofKey !== undefined) return ofKey.message
  if (issue.code === 'invalid_union') {
    const values = issue.errors
      .flat()
      .flatMap((nested) => (nested.code === 'invalid_value' ? nested.values.map(String) : []))
    if (values.length > 0) return `expected one of ${[...new Set(values)].join(', ')}`
  }
  if (issue.code === 'invalid_value') return `expected one of ${issue.values.map(String).join(', ')}`
  if (issue.code === 'invalid_type') return `expected ${nameOfType(issue.expected)}${exampleOf(issue.inst)}`
  if (issue.code === 'too_small')
    return `expected at least ${String(issue.minimum)}${issue.origin !== 'array' ? '' : issue.minimum === 1 ? ' entry' : ' entries'}`
  if (issue.code === 'too_big') return `expected at most ${String(issue.maximum)}`
  return 'expected another value'
}

/**
 * A "did you mean" hint would be hard to see after a long list, so more valid keys than this are not listed with it.
 */
const maxKeysBeforeHint = 6
const maxListedKeys = 15

function unknownKeyProblem(parent: Located['path'], key: string, known: readonly string[]): SchemaProblem {
  const hint = suggestWord(key, known)
  let expected = `expected one of the keys ${known.join(', ')}`
  if (known.length === 0) expected = 'expected no such key'
  else if (hint !== '' && known.length > maxKeysBeforeHint) expected = 'expected a known key'
  else if (known.length > maxListedKeys) expected = "expected one of the keys in firedrill's docs/reference/"
  return { path: [...parent, key], expected, found: `the key ${JSON.stringify(key)}${hint}`, atKey: true }
}

function fromIssue(schema: z.core.$ZodType, root: unknown, issue: z.core.$ZodIssue): readonly SchemaProblem[] {
  const path = issue.path.map((key) => (typeof key === 'symbol' ? String(key) : key))
  if (issue.code === 'unrecognized_keys') {
    const known = keysAt(schema, issue.path, root)
    return issue.keys.map((key) => unknownKeyProblem(path, key, known))
  }
  if (issue.code === 'invalid_union') {
    // The branch that failed deepest is probably the one that the user intended.
    const branches = issue.errors.toSorted((left, right) => depth(right) - depth(left))
    const best = branches[0] ?? []
    if (depth(best) > 0)
      return best.flatMap((nested) => fromIssue(schema, root, { ...nested, path: [...issue.path, ...nested.path] }))
    const actual = valueAt(root, issue.path)
    const hint = issue.discriminator === 'kind' && typeof actual === 'string' ? suggestWord(actual, faultKinds()) : ''
    return [
      { path, expected: issue.message, found: `${formatValue(actual)}${hint}`, ...describeWrongType(issue, actual) },
    ]
  }
  if (issue.code === 'invalid_key')
    return [{ path, expected: issue.message, found: `the key ${JSON.stringify(path.at(-1))}`, atKey: true }]
  const value = valueAt(root, issue.path)
  const isMissing = value === undefined && issue.code === 'invalid_type' && typeof path.at(-1) === 'string'
  const expected = isMissing ? `this key is required; ${issue.message}` : issue.message
  return [{ path, expected, found: formatValue(value), ...describeWrongType(issue, value) }]
}

function depth(issues: readonly z.core.$ZodIssue[]): number {
  return Math.max(0, ...issues.map((issue) => issue.path.length + (issue.code === 'unrecognized_keys' ? 1 : 0)))
}

export function problemsOf(schema: z.core.$ZodType, root: unknown): readonly SchemaProblem[] {
  const { error } = z.safeParse(schema, root, { error: expectedOf })
  const issues = error?.issues.slice(0, maxIssues) ?? []
  // Omit a failed refinement that merely follows from another error in the same value.
  const follows = (issue: z.core.$ZodIssue, at: number): boolean =>
    issue.code === 'custom' &&
    issues.some((other, otherAt) => {
      const isWithin = issue.path.every((key, index) => other.path[index] === key)
      // Of two failed refinements on the same value, keep the first.
      return isWithin && (other.path.length > issue.path.length || other.code !== 'custom' || otherAt < at)
    })
  const problems = issues.filter((issue, at) => !follows(issue, at)).flatMap((issue) => fromIssue(schema, root, issue))
  const misplaced = findMisplacedKey(root, problems)
  return misplaced === undefined ? problems : [misplaced]
}

/**
 * Finds a key that is indented too little. The schema sees that mistake as an empty block followed by an unknown key.
 * If such a key exists, it probably causes the other problems too, so it is the only one reported.
 */
function findMisplacedKey(root: unknown, problems: readonly SchemaProblem[]): SchemaProblem | undefined {
  const empty = problems.find(({ path, atKey }) => atKey !== true && valueAt(root, path) === null)
  if (empty === undefined) return undefined
  const [parent, block] = [empty.path.slice(0, -1), String(empty.path.at(-1))]
  const keys = Object.keys(valueAt(root, parent) ?? {})
  const next = keys[keys.indexOf(block) + 1]
  const unknown = problems.find(({ path, atKey }) => atKey === true && isDeepStrictEqual(path, [...parent, next]))
  const note = 'indent it, and the other keys of that block, by two more spaces'
  return (
    unknown && {
      ...unknown,
      expected: `expected an indented block under "${block}"`,
      found: `"${next}" in the same column`,
      note,
    }
  )
}
