// The cases of a resilience map, their selection and their duration. Pure.
import { type Discovery, type MapCase, type MapFault, mapFaults } from '#schema/journal/map.ts'
import { maxCaseNameLength } from '#schema/runbook/runbook.ts'
import { formatCount } from '#schema/values.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { requireKnownCases } from '../runbook/cases.ts'
import { RunbookInvalid } from '../files/problems.ts'

/** A case must match each list that is stated. */
export interface MapSelection {
  readonly service?: readonly string[] | undefined
  readonly fault?: readonly string[] | undefined
  readonly case?: readonly string[] | undefined
}

/** For an app that recovers at once, as measured on two cores. */
const typicalMs: Readonly<Record<MapFault, number>> = {
  refused: 14_000,
  silent: 19_000,
  slow: 14_000,
  startup: 19_000,
  'rolling-restart': 35_000,
}
/** The operations of each request that a case needs. At a low rate, they determine its duration. */
const operationsPerCase = 15
const longMapMs = 15 * 60_000

/** Names can collide, as those of `a -> b-c` and `a-b -> c` do. */
function uniqueName({ caller, callee, fault }: Omit<MapCase, 'name'>, taken: readonly MapCase[]): string {
  const services = `${caller ?? ''} ${callee}`.toLowerCase().match(/[a-z0-9]+/g) ?? ['service']
  for (let count = 1; ; count += 1) {
    const suffix = count === 1 ? `-${fault}` : `-${count}-${fault}`
    const name = services.join('-').slice(0, maxCaseNameLength - suffix.length) + suffix
    if (!taken.some((other) => other.name === name)) return name
  }
}

export function listMapCases({ edges, services }: Discovery): readonly MapCase[] {
  const cases: MapCase[] = []
  const add = (own: Omit<MapCase, 'name'>): void => void cases.push({ name: uniqueName(own, cases), ...own })
  const pairs = new Map(edges.map(({ caller, callee }) => [`${caller} ${callee}`, { caller, callee }]))
  for (const key of [...pairs.keys()].toSorted())
    for (const fault of mapFaults) if (fault !== 'rolling-restart') add({ fault, ...pairs.get(key)! })
  for (const { name, replicas } of services)
    if (replicas.length > 1) add({ fault: 'rolling-restart', caller: null, callee: name })
  return cases
}

/** @throws RunbookInvalid */
export function requireKnown(kind: 'service' | 'fault', names: readonly string[], known: readonly string[]): void {
  const unknown = names.find((name) => !known.includes(name))
  if (unknown === undefined) return
  const problem = `unknown ${kind} ${JSON.stringify(unknown)}${didYouMean(unknown, known)}`
  throw new RunbookInvalid([`--${kind}: ${problem}. Choose from: ${known.join(', ')}.`])
}

/** @throws RunbookInvalid if a name is unknown, or no case is left */
export function selectMapCases(discovery: Discovery, selection: MapSelection): readonly MapCase[] {
  const cases = listMapCases(discovery)
  const services = discovery.services.map(({ name }) => name)
  if (cases.length === 0)
    throw new RunbookInvalid([
      `there is nothing to map: no dependency was found, because no service (${services.join(', ')}) has connected to another. If one should, add a request that uses it to workload.requests.`,
    ])
  const names = cases.map(({ name }) => name)
  requireKnown('service', selection.service ?? [], services)
  requireKnownCases(selection.case ?? [], names, 'the map')
  const selected = cases
    .filter(({ caller, callee }) => selection.service?.some((name) => name === caller || name === callee) ?? true)
    .filter(({ fault }) => selection.fault?.includes(fault) ?? true)
    .filter(({ name }) => selection.case?.includes(name) ?? true)
  if (selected.length > 0) return selected
  throw new RunbookInvalid(['no case matches the selection. To list all cases, run ./firedrill map --dry-run.'])
}

/**
 * Such as `24 cases on 6 dependencies: about 7 min, or more if the app recovers slowly`.
 * @param rate per second, of each request
 */
export function estimateMap(cases: readonly MapCase[], rate: number): string {
  const minMs = (1000 * operationsPerCase) / rate
  const totalMs = cases.reduce((sum, { fault }) => sum + Math.max(minMs, typicalMs[fault]), 0)
  const { size } = new Set(cases.flatMap(({ caller, callee }) => (caller === null ? [] : `${caller} ${callee}`)))
  let scope = formatCount(cases.length, 'case')
  if (size > 1) scope += ` on ${size} dependencies`
  const estimate = `${scope}: about ${Math.ceil(totalMs / 60_000)} min, or more if the app recovers slowly`
  if (totalMs < longMapMs) return estimate
  return `${estimate}. Narrow the map with --service or --fault, or interrupt it and continue with --resume`
}
