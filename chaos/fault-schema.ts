// Builds the schema and the help of the registered fault kinds.
import { z } from 'zod'
import { anyServices, commonFaultFields, type FaultSpec } from '#schema/faults/faults.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { memoize } from '#util/memoize.ts'
import { firedrill } from '#world/host/checkout.ts'
import type { Fault } from './fault.ts'
import { allFaults, supportedFaults } from './library.ts'

/** Commonly requested faults that firedrill does not support, each with the explanation for the error message. */
export const unsupportedFaults: Readonly<Record<string, string>> = {
  'disk-slow': 'throttling a disk requires a privileged container; try disk-stall or cpu-starvation',
  'disk-read-only': 'remounting a file system requires a privileged container; try disk-error or disk-full',
}

function describeUnknownFaultKind(found: unknown): string {
  const reason =
    typeof found === 'string' && Object.hasOwn(unsupportedFaults, found) ? unsupportedFaults[found] : undefined
  return reason === undefined
    ? `expected a fault kind listed by "${firedrill} list faults"`
    : `expected a supported fault kind (${String(found)} is not supported: ${reason})`
}

function schemaOf({ kind, summary, target = anyServices, options, examples }: Fault): z.ZodObject {
  return z.strictObject({
    ...commonFaultFields,
    kind: z.literal(kind).meta({ description: summary }),
    target: target.meta({ examples: [...new Set(examples.map((example) => example.target))] }),
    ...options,
  })
}

const unionOf = memoize((faults: readonly Fault[]): z.ZodType => {
  const [first, ...rest] = faults.map(schemaOf)
  return z.discriminatedUnion('kind', [first!, ...rest], {
    error: ({ input }) => describeUnknownFaultKind((input as { readonly kind?: unknown } | null | undefined)?.kind),
  })
})

/**
 * The schema of a fault. It accepts the kinds of every stack, because a runbook may have steps that only some stacks
 * run.
 */
export function faultSchema(): z.ZodType<FaultSpec> {
  return unionOf(allFaults()) as z.ZodType<FaultSpec>
}

/** Parses a fault in runbook syntax. @throws ZodError */
export function parseFault(input: unknown): FaultSpec {
  return faultSchema().parse(input)
}

export interface FaultParameter {
  /** The key in a runbook or `--set`. Nested keys are dotted, as in `flap.down`. */
  readonly name: string
  readonly description: string
  /** Empty unless only these values are allowed. */
  readonly choices: readonly string[]
  /** Null if there is none. */
  readonly default: string | null
  readonly required: boolean
}

export interface FaultDescription {
  readonly kind: string
  readonly summary: string
  readonly target: string
  readonly parameters: readonly FaultParameter[]
  /** The component that heals the fault when it expires. */
  readonly healedBy: string
}

type JsonSchema = z.core.JSONSchema.JSONSchema

const withoutMarkdown = (description = ''): string => description.replaceAll('`', '"').replace(/\.$/, '')

function parametersOf({ properties = {}, required = [] }: JsonSchema, prefix = ''): readonly FaultParameter[] {
  return Object.entries(properties as Record<string, JsonSchema>).flatMap(([key, option]) => {
    if (option.properties !== undefined) return parametersOf(option, `${prefix}${key}.`)
    return {
      name: `${prefix}${key}`,
      description: withoutMarkdown(option.description),
      choices: (option.enum ?? []).map(String),
      default: (option.default as string | number | boolean | undefined)?.toString() ?? null,
      required: prefix === '' && required.includes(key),
    }
  })
}

/** Describes the faults that can be injected manually. Those always expire, so they cannot be `permanent`. */
export function describeFaults(topology: Topology): readonly FaultDescription[] {
  return supportedFaults(topology).map(({ kind, summary, target = anyServices, options = {}, endsBy }) => {
    const parameters = parametersOf(z.toJSONSchema(z.object(options), { io: 'input', unrepresentable: 'any' }))
    const regions = target.safeParse(`region ${topology.home}`).success
      ? ` (regions: ${topology.regions.join(', ')})`
      : ''
    return {
      kind,
      summary,
      target: `${withoutMarkdown(target.description)}${regions}`,
      parameters: parameters.filter(({ name }) => name !== 'permanent'),
      healedBy: endsBy ?? 'the watchdog',
    }
  })
}
