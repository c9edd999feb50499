// Generates a form for each fault kind from the runbook schema, and validates submitted values against that schema.
import type { FaultKind } from '#protocol/faults.ts'
import { areasOf, type Layout } from '#protocol/layout.ts'
import { areaHosts, regionHosts, witnessHosts } from '#protocol/sites.ts'
import { describeFaults, faultDurationParameter, type FaultParameter } from '#runbook/fault-descriptions.ts'
import { readFault } from '#runbook/manual-fault.ts'
import type { FaultForm, FormField } from './model/catalogue.ts'

function targetsIn(layout: Layout): readonly string[] {
  const { regions, witness } = layout
  const [one = '', ...others] = regions
  const [other = '', third = ''] = others
  const [area = ''] = areasOf(layout)
  const services = (hosts: object, sites: readonly string[]): readonly string[] =>
    Object.keys(hosts).flatMap((service) => [...sites, '*'].map((site) => `${service}.${site}`))
  return [
    ...regions.map((region) => `region ${region}`),
    ...regions.map((region) => `bridge ${region}`),
    `${one} -> ${other}`,
    `${one} <-> ${other}`,
    `${one} -> ${other},${third}`,
    `${one},${area}|${other},${third}`,
    'all',
    'fence device',
    'provisioner',
    'table orders',
    ...services(regionHosts, regions),
    ...services(areaHosts, areasOf(layout)),
    ...(witness === null ? [] : Object.keys(witnessHosts).map((service) => `${service}.${witness}`)),
  ]
}
const durationExample = '30s'

export function faultForms(layout: Layout): readonly FaultForm[] {
  const targets = targetsIn(layout)
  const time: FormField = { ...fieldOf(faultDurationParameter()), initial: durationExample }
  return describeFaults(layout).map(({ kind, summary, target, parameters }) => {
    const suggestions = targets.filter((each) => takesTarget(layout, kind, each))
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

function fieldOf({ name, type, required, expected, choices, default: initial }: FaultParameter): FormField {
  const hint = type === 'number' || type === 'text' ? expected : ''
  return { name, type, required, hint, choices, suggestions: [], initial: initial ?? '' }
}

function takesTarget(layout: Layout, kind: FaultKind, target: string): boolean {
  const read = readForm(layout, { kind, target })
  return 'spec' in read || !read.problems.some((each) => each.field === 'target')
}

/** Validates form values as a fault. Empty values are omitted, so that the schema's defaults apply. */
export function readForm(layout: Layout, values: Readonly<Record<string, string>>): ReturnType<typeof readFault> {
  const raw: Record<string, unknown> = {}
  for (const [name, text] of Object.entries(values)) {
    if (text.trim() === '') continue
    const [outer = '', inner] = name.split('.')
    if (inner === undefined) raw[outer] = valueOf(outer, text)
    else raw[outer] = { ...(raw[outer] as Record<string, unknown> | undefined), [inner]: text.trim() }
  }
  return readFault(layout, raw)
}

/** Converts numeric and boolean text to its type. `target` and `process` always remain strings. */
function valueOf(name: string, text: string): unknown {
  const trimmed = text.trim()
  if (name === 'target' || name === 'process') return trimmed
  if (trimmed === 'true' || trimmed === 'false') return trimmed === 'true'
  return /^-?\d*\.?\d+$/.test(trimmed) ? Number(trimmed) : trimmed
}
