// The parser for fault targets, which runbooks, the ledger and journals store as strings.
import { type Region, siteNamePattern } from '../topology/sites.ts'
import { electorateOf, isElector, isRegion, type Layout } from '../topology/layout.ts'
import type { Topology } from '../topology/topology.ts'
import type { Service } from '../topology/service.ts'
import { formatList } from '../values.ts'

/** A syntactically valid target. chaos/proof/targets.ts checks that the names exist in a world. */
export type FaultTarget =
  /** `region a`, or `bridge b` (all other regions can reach only b). */
  | { readonly form: 'region' | 'bridge'; readonly region: string }
  /** `controller.*, etcd.a` */
  | { readonly form: 'services'; readonly services: readonly NamedService[] }
  /** `a -> b,c`, `a <-> b` */
  | { readonly form: 'one-way' | 'both-ways'; readonly from: readonly string[]; readonly to: readonly string[] }
  /** `a,na|b,c` */
  | { readonly form: 'groups'; readonly groups: readonly (readonly string[])[] }
  /** `all` */
  | { readonly form: 'all-links' }
  /** For example `fence device` or `provisioner`. */
  | { readonly form: 'other' }

export interface NamedService {
  /** The original text, such as `etcd.a`. */
  readonly name: string
  readonly service: string
  /** `*` means every site that runs the service. Null for the WAN, which belongs to no site. */
  readonly site: string | null
}

export const serviceNamePattern = '[A-Za-z0-9][\\w-]*'
/** One end of a link: a site or a service. In a resolved target, a service always has its site, as in `db1.a`. */
export const endpointPattern = `${serviceNamePattern}(\\.${siteNamePattern})?`
export const siteOfEndpoint = (endpoint: string): string => endpoint.slice(endpoint.indexOf('.') + 1)
const ends = `${endpointPattern}(,${endpointPattern})*`

/** The grammar as regular expression sources, which the runbook JSON Schema also uses. */
export const targetPatterns = {
  region: `region ${siteNamePattern}`,
  bridge: `bridge ${siteNamePattern}`,
  'one-way': `${ends} -> ${ends}`,
  'both-ways': `${ends} <-> ${ends}`,
  groups: `${ends}(\\|${ends})+`,
  'all-links': 'all',
} as const

/** Targets that src/plan/runbook/role-targets.ts replaces with names before a fault is injected. */
export const rolePatterns = {
  service: 'primary|a standby|random',
  region: 'region of primary|region of a standby|random region',
} as const

const listOf = (one: string): string => `${one}(, ?${one})*`
const inSite = (service: string): string => `(${service})\\.(${siteNamePattern}|\\*)`

/** A pattern that matches a comma-separated list of these services, each with or without a site. */
export const servicesPattern = (services: readonly string[]): string =>
  listOf(`(${services.join('|')})(\\.(${siteNamePattern}|\\*))?`)

/** Builds a regular expression that matches an entire string against any of the patterns. */
export const anyOf = (...patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join('|')})$`)

const forms = Object.entries({ ...targetPatterns, services: listOf(`(${inSite(serviceNamePattern)}|wan)`) }).map(
  ([form, pattern]) => ({ form: form as FaultTarget['form'], grammar: anyOf(pattern) }),
)

/** Never throws. An unrecognized target has the form `other`. */
export function parseFaultTarget(text: string): FaultTarget {
  const form = forms.find(({ grammar }) => grammar.test(text))?.form ?? 'other'
  const [first = '', second = '', third = ''] = text.split(' ')
  if (form === 'region' || form === 'bridge') return { form, region: second }
  if (form === 'one-way' || form === 'both-ways') return { form, from: first.split(','), to: third.split(',') }
  if (form === 'groups') return { form, groups: text.split('|').map((group) => group.split(',')) }
  if (form !== 'services') return { form }
  const services = text.split(/, ?/).map((name) => {
    const [service = '', site = null] = name.split('.')
    return { name, service, site }
  })
  return { form, services }
}

export const isOneWayTarget = (text: string): boolean => parseFaultTarget(text).form === 'one-way'

/** Returns an empty list if the target is not a list of services. */
export function servicesInTarget(text: string): readonly NamedService[] {
  const target = parseFaultTarget(text)
  return target.form === 'services' ? target.services : []
}

/** Returns `a` for `region a`, and null for every other form. */
export function regionInTarget(text: string): string | null {
  const target = parseFaultTarget(text)
  return target.form === 'region' ? target.region : null
}

/** The sites and services named in a link or group target, including duplicates. */
export function linkEndpointsOf(target: FaultTarget): readonly string[] {
  if (target.form === 'groups') return target.groups.flat()
  return 'from' in target ? [...target.from, ...target.to] : []
}

const oneOf = (items: Iterable<string>): string => formatList(items, 'disjunction')

/** Parses `region X` or a bare region name. @throws RangeError if the layout has no such region */
export function regionOf(layout: Layout, target: string): Region {
  const name = regionInTarget(target) ?? target
  if (isRegion(layout, name)) return name
  const known = layout.regions.map((region) => `"region ${region}"`)
  throw new RangeError(`expected ${oneOf(known)}, found ${JSON.stringify(target)}`)
}

export const allRegions = 'all regions'

/** Like `regionOf`, but also accepts `all regions`, which includes a witness. */
export function regionsOf(layout: Layout, target: string): readonly Region[] {
  return target === allRegions ? electorateOf(layout) : [regionOf(layout, target)]
}

/** Returns `fallback` if parsing throws a RangeError. Invalid targets are reported by runbook validation instead. */
export function parseOrDefault<Value>(parse: () => Value, fallback: Value): Value {
  try {
    return parse()
  } catch (error) {
    if (error instanceof RangeError) return fallback
    throw error
  }
}

/** Returns the regions (and witness) that need one of these services in order to be or to elect the primary. */
export function regionsDependingOn(topology: Topology, services: readonly Service[]): readonly Region[] {
  return services
    .filter(({ kind, isAuxiliary }) => kind === 'stack' && !isAuxiliary)
    .flatMap(({ site }) => (site !== null && isElector(topology, site) ? [site] : []))
}
