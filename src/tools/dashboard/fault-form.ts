// Generates a form for each fault kind from the runbook schema, and validates submitted values against that schema.
import { remoteAreasOf } from '#schema/layout.ts'
import { unsupportedBySteering } from '#harness/runbook/capabilities.ts'
import { faultDurationParameter, readFault } from '#harness/runbook/manual-fault.ts'
import { targetName } from '#schema/service.ts'
import type { Topology } from '#schema/topology.ts'
import { listServices } from '#world/registry.ts'
import { describeFaults, type FaultParameter } from '#chaos/fault-schema.ts'
import { faultOf, supportedFaults } from '#chaos/library.ts'
import { parseFaultTarget } from '#schema/fault-target.ts'
import type { FaultForm, FormField } from './model/catalogue.ts'

function targetsIn(topology: Topology): readonly string[] {
  const [one = '', other = '', ...rest] = topology.regions
  const others = [other, ...rest].join(',')
  const services = listServices(topology).filter(({ kind, site }) => kind === 'stack' && site !== null)
  const [caller, ...callees] = services
    .filter(({ isWatched }) => isWatched)
    .toSorted((left, right) => Number(right.isEntryPoint) - Number(left.isEntryPoint))
    .map(targetName)
  return [
    ...topology.regions.flatMap((region) => [`region ${region}`, `bridge ${region}`]),
    `${one} -> ${other}`,
    `${one} <-> ${other}`,
    `${one} -> ${others}`,
    `${[one, ...remoteAreasOf(topology).slice(0, 1)].join(',')}|${others}`,
    'all',
    ...callees.map((callee) => `${caller} -> ${callee}`),
    ...services.flatMap(({ service, site }) => [`${service}.${site}`, `${service}.*`]),
  ]
}
const durationExample = '30s'

export function faultForms(topology: Topology): readonly FaultForm[] {
  const examples = supportedFaults(topology).map((fault) => fault.examples[0].target)
  const named = examples.filter((target) => parseFaultTarget(target).form === 'other')
  const targets = [...new Set([...targetsIn(topology), ...named])]
  const time: FormField = { ...fieldOf(faultDurationParameter), initial: durationExample }
  const faults = describeFaults(topology).filter(({ kind }) => unsupportedBySteering(topology, kind) === null)
  return faults.map(({ kind, summary, target, parameters }) => {
    // A fault validates its target only if the required options are present.
    const [example] = faultOf(topology, kind).examples
    const needed = parameters
      .filter(({ required }) => required)
      .map(({ name }) => [name, String(example[name])] as const)
    const values = { ...Object.fromEntries(needed), kind }
    const suggestions = targets.filter((candidate) => takesTarget(topology, { ...values, target: candidate }))
    const aim: FormField = {
      name: 'target',
      type: 'text',
      required: true,
      hint: target,
      choices: [],
      suggestions,
      initial: suggestions[0] ?? '',
    }
    return { kind, summary, fields: [aim, time, ...parameters.map(fieldOf)] }
  })
}

function fieldOf({ name, type, required, description, choices, default: initial }: FaultParameter): FormField {
  const hint = type === 'number' || type === 'text' ? description : ''
  return { name, type, required, hint, choices, suggestions: [], initial: initial ?? '' }
}

function takesTarget(topology: Topology, values: Readonly<Record<string, string>>): boolean {
  const read = readForm(topology, values)
  if ('problems' in read) return !read.problems.some((each) => each.field === 'target')
  const errors = faultOf(topology, read.spec.kind).validate?.(topology, read.spec) ?? []
  return !errors.some(({ key }) => key === 'target')
}

/** Validates form values as a fault. Empty values are omitted, so that the schema's defaults apply. */
export function readForm(topology: Topology, values: Readonly<Record<string, string>>): ReturnType<typeof readFault> {
  const raw: Record<string, unknown> = {}
  for (const [name, text] of Object.entries(values)) {
    if (text.trim() === '') continue
    const [outer = '', inner] = name.split('.')
    if (inner === undefined) raw[outer] = valueOf(outer, text)
    else raw[outer] = { ...(raw[outer] as Record<string, unknown> | undefined), [inner]: text.trim() }
  }
  return readFault(topology, raw)
}

/** Converts numeric and boolean text to its type. `target` and `process` always remain strings. */
function valueOf(name: string, text: string): unknown {
  const trimmed = text.trim()
  if (name === 'target' || name === 'process') return trimmed
  if (trimmed === 'true' || trimmed === 'false') return trimmed === 'true'
  return /^-?\d*\.?\d+$/.test(trimmed) ? Number(trimmed) : trimmed
}
