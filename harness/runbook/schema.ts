// Generates the runbook JSON Schema for editors from the zod schema.
import { z } from 'zod'
import { faultExamples } from '#protocol/fault-examples.ts'
import type { FaultKind } from '#protocol/faults.ts'
import { defaultTopology, runbookFile } from '#protocol/runbook.ts'
import { describeFaults } from './fault-descriptions.ts'
import { configurableStacks } from './topology-file.ts'

type Json = { readonly [key: string]: unknown }

function isJson(value: unknown): value is Json {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Any constrained scalar may instead be a string that contains `${name}`. */
const parameterReference = { type: 'string', pattern: '\\$\\{[a-z][a-z0-9-]*\\}' }

function takesParameter({ type, enum: enumValues, pattern }: Json): boolean {
  return (
    Array.isArray(enumValues) || typeof pattern === 'string' || ['number', 'integer', 'boolean'].includes(String(type))
  )
}

function allowParameters(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(allowParameters)
  if (!isJson(value)) return value
  // Constants such as `kind` select a branch of the schema, so they must be literal.
  if (takesParameter(value) && value['const'] === undefined) {
    const { description, examples, default: fallback, ...rest } = value
    return {
      ...(description === undefined ? {} : { description }),
      ...(examples === undefined ? {} : { examples }),
      // Omit a default that zod gives in parsed form, such as milliseconds for a duration.
      ...(fallback === undefined || typeof fallback !== String(rest['type']).replace('integer', 'number')
        ? {}
        : { default: fallback }),
      anyOf: [rest, { $ref: '#/definitions/parameter' }],
    }
  }
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, isDeclaration(key, each) ? each : allowParameters(each)]),
  )
}

/** Adds each fault kind's summary and example targets, for completion in editors. */
function describeKinds(definitions: Json): Json {
  const { fault } = definitions
  if (!isJson(fault) || !Array.isArray(fault['oneOf'])) throw new TypeError('the schema defines no fault')
  const kinds = describeFaults(defaultTopology)
  const oneOf = fault['oneOf'].map((branch: unknown) => {
    const properties = isJson(branch) && isJson(branch['properties']) ? branch['properties'] : {}
    const { kind, target } = properties
    const help = kinds.find((each) => isJson(kind) && each.kind === kind['const'])
    if (help === undefined || !isJson(kind) || !isJson(target))
      throw new TypeError('a fault schema has no valid kind or target')
    const described = {
      kind: { description: help.summary, ...kind },
      target: { examples: targetExamples(help.kind), ...target },
    }
    return { ...(isJson(branch) ? branch : {}), properties: { ...properties, ...described } }
  })
  return { ...definitions, fault: { ...fault, oneOf } }
}

function targetExamples(kind: FaultKind): readonly string[] {
  return [...new Set(faultExamples[kind].map(({ target }) => String(target)))]
}

/** Keys and parameter declarations cannot reference parameters. */
function isDeclaration(key: string, value: unknown): boolean {
  return key === 'propertyNames' || (key === 'parameters' && isJson(value) && 'propertyNames' in value)
}

/** The content of runbooks/runbook.schema.json. Uses draft 7, which has the widest editor support. */
export function runbookSchema(): string {
  const topologies = [...configurableStacks().values()].map(({ schema }) => schema)
  const topology = z.union(topologies).optional().meta({ description: runbookFile.shape.topology.description })
  const { definitions: plain, ...bare } = z.toJSONSchema(runbookFile.extend({ topology }), {
    io: 'input',
    target: 'draft-7',
  })
  const generated = allowParameters({ ...bare, definitions: describeKinds(isJson(plain) ? plain : {}) })
  const { $schema, definitions, ...rest } = isJson(generated) ? generated : {}
  const schema = {
    $schema,
    title: 'firedrill runbook',
    ...rest,
    definitions: { parameter: parameterReference, ...(isJson(definitions) ? definitions : {}) },
  }
  return `${JSON.stringify(schema, null, 2)}\n`
}
