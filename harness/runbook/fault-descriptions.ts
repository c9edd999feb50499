// Generates the help for each fault kind from its schema and its handler.
import { z } from 'zod'
import { faultKinds, faultSpec, type FaultKind } from '#protocol/faults.ts'
import { handlerOf, supportsFault } from '#chaos/library.ts'
import type { Topology } from '#protocol/topology.ts'
import { defaultManualFaultDuration } from './manual-fault.ts'
import { problemsOf } from './problems.ts'
import { insertSiteNames } from './site-names.ts'

export interface FaultParameter {
  /** The key in a runbook or `--set`. Nested keys are dotted, as in `flap.down`. */
  readonly name: string
  readonly expected: string
  readonly type: 'text' | 'number' | 'choice' | 'yes-no'
  /** The allowed values if `type` is `choice`. */
  readonly choices: readonly string[]
  /** Null if there is none. */
  readonly default: string | null
  readonly required: boolean
}

export interface FaultDescription {
  readonly kind: FaultKind
  readonly summary: string
  readonly target: string
  /** Excludes `for`, which is common to all kinds; see `faultDurationParameter`. */
  readonly parameters: readonly FaultParameter[]
  /** The component that heals the fault when it expires. */
  readonly healedBy: string
}

const commonKeys = new Set(['id', 'kind', 'target', 'background', 'permanent', 'wait-out'])

type Shape = Readonly<Record<string, z.ZodType>>
interface JsonSchema {
  readonly type?: unknown
  readonly enum?: readonly unknown[]
  readonly default?: unknown
  readonly minimum?: number
  readonly maximum?: number
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly required?: readonly string[]
}

/** @param topology supplies the fault kinds, and the site names for the target descriptions */
export function describeFaults(topology: Topology): readonly FaultDescription[] {
  return faultKinds
    .filter((kind) => supportsFault(topology, kind))
    .map((kind) => {
      const schema = schemaOf(kind)
      const jsonSchema = toJsonSchema(schema)
      const parameters = Object.entries(jsonSchema.properties ?? {})
        .filter(([name]) => !commonKeys.has(name) && name !== 'for')
        .flatMap(([name, each]) => parametersOf(schema, [name], each, jsonSchema))
      const { summary, endsBy } = handlerOf(kind)
      return {
        kind,
        summary,
        target: insertSiteNames(topology, expectedAt(schema, ['target'])),
        parameters,
        healedBy: endsBy ?? 'the watchdog',
      }
    })
}

/** Describes the `for` parameter of a manually injected fault. */
export function faultDurationParameter(): FaultParameter {
  const schema = schemaOf('region-freeze')
  const [duration] = parametersOf(schema, ['for'], {}, {})
  if (duration === undefined) throw new RangeError('the fault schema has no "for" key')
  const longest = problemAt(schema, ['for'], '500h') ?? ''
  return { ...duration, default: defaultManualFaultDuration, expected: `${duration.expected}; ${longest}` }
}

function schemaOf(kind: FaultKind): z.ZodObject {
  const found = faultSpec.options.find((option) => (option.shape.kind as z.ZodType)._zod.values?.has(kind))
  if (found === undefined) throw new RangeError(`fault kind ${kind} has no schema`)
  return found
}

function toJsonSchema(schema: z.ZodType): JsonSchema {
  return z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }) as JsonSchema
}

function parametersOf(
  schema: z.ZodObject,
  path: readonly [string, ...string[]],
  jsonSchema: JsonSchema,
  parent: JsonSchema,
): readonly FaultParameter[] {
  const [first] = path
  if (jsonSchema.properties !== undefined)
    return Object.entries(jsonSchema.properties).flatMap(([name, each]) =>
      parametersOf(schema, [first, name], each, jsonSchema),
    )
  const name = path.at(-1) ?? first
  const without = (schema.shape as Shape)[first]?.safeParse(undefined)
  const byDefault = (jsonSchema.default ??
    (path.length === 1 && without?.success === true ? without.data : undefined)) as
    | string
    | number
    | boolean
    | undefined
  return [
    {
      name: path.join('.'),
      expected: withRange(expectedAt(schema, path), jsonSchema),
      type: typeOf(jsonSchema),
      choices: (jsonSchema.enum ?? []).map(String),
      default: byDefault === undefined ? null : String(byDefault),
      required: path.length === 1 && (parent.required?.includes(name) ?? false),
    },
  ]
}

function typeOf(jsonSchema: JsonSchema): FaultParameter['type'] {
  if (jsonSchema.enum !== undefined) return 'choice'
  if (jsonSchema.type === 'boolean') return 'yes-no'
  return jsonSchema.type === 'number' ? 'number' : 'text'
}

/** Appends the allowed range unless the message already includes it. */
function withRange(expected: string, { minimum, maximum }: JsonSchema): string {
  if (minimum === undefined || maximum === undefined) return expected
  const range = ` from ${minimum} to ${maximum}`
  return expected.includes(range) ? expected : `${expected}${range}`
}

/** Obtains the description of a valid value from the schema's error message for an invalid one. */
function expectedAt(schema: z.ZodObject, path: readonly string[]): string {
  for (const wrong of ['?', '', {}]) {
    const expected = problemAt(schema, path, wrong)
    if (expected !== null) return expected
  }
  return 'anything'
}

function problemAt(schema: z.ZodObject, path: readonly string[], value: unknown): string | null {
  const root = path.toReversed().reduce<unknown>((inside, key) => ({ [key]: inside }), value)
  const parsed = schema.safeParse(root)
  if (parsed.success) return null
  const problem = problemsOf(schema, root, parsed.error).find((each) => each.path.join('.') === path.join('.'))
  return problem?.expected.replace(/^expected /, '') ?? null
}
