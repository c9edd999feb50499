// What a fault strikes. Runbooks, the ledger and journals keep it as a text; this is the one place that takes the text apart.
import { siteWord } from './sites.ts'

/** Names are well-formed. Whether a world has them is asked in chaos/proof/targets.ts. */
export type FaultTarget =
  /** `region a`; `bridge b`: the others reach only b. */
  | { readonly form: 'region' | 'bridge'; readonly region: string }
  /** `controller.*, etcd.a` */
  | { readonly form: 'services'; readonly services: readonly NamedService[] }
  /** `a -> b,c`, `a <-> b` */
  | { readonly form: 'one-way' | 'both-ways'; readonly from: readonly string[]; readonly to: readonly string[] }
  /** `a,na|b,c` */
  | { readonly form: 'groups'; readonly groups: readonly (readonly string[])[] }
  /** `all` */
  | { readonly form: 'all-links' }
  /** `fence device`, `provisioner`, or a target of a later version. */
  | { readonly form: 'other' }

export interface NamedService {
  /** As it was written. */
  readonly name: string
  readonly service: string
  /** `*`: each that has it. Null: the WAN, which is in none. */
  readonly site: string | null
}

const sites = `${siteWord}(,${siteWord})*`

/** The grammar, as sources of regular expressions: the JSON schema of runbooks has them too. */
export const targetPatterns = {
  region: `region ${siteWord}`,
  bridge: `bridge ${siteWord}`,
  'one-way': `${sites} -> ${sites}`,
  'both-ways': `${sites} <-> ${sites}`,
  groups: `${sites}(\\|${sites})+`,
  'all-links': 'all',
} as const

const listOf = (one: string): string => `${one}(, ?${one})*`
const inSite = (service: string): string => `(${service})\\.(${siteWord}|\\*)`

/** Of a list of these services. */
export const servicesPattern = (services: readonly string[]): string => listOf(inSite(services.join('|')))

/** Matches a whole text of one of these patterns. */
export const anyOf = (...patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join('|')})$`)

const forms = Object.entries({ ...targetPatterns, services: listOf(`(${inSite('[a-z][a-z0-9-]*')}|wan)`) }).map(
  ([form, pattern]) => ({ form: form as FaultTarget['form'], grammar: anyOf(pattern) }),
)

/** Never throws: what it does not understand is `other`. */
export function readTarget(text: string): FaultTarget {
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

/** None, if it is a target of another form. */
export function servicesNamed(text: string): readonly NamedService[] {
  const target = readTarget(text)
  return target.form === 'services' ? target.services : []
}

/** Of `region a`; null for every other form. */
export function regionNamed(text: string): string | null {
  const target = readTarget(text)
  return target.form === 'region' ? target.region : null
}

/** The sites at the ends of links, or in groups, as often as they are named. */
export function endsOf(target: FaultTarget): readonly string[] {
  if (target.form === 'groups') return target.groups.flat()
  return 'from' in target ? [...target.from, ...target.to] : []
}
