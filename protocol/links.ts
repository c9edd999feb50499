// The `links` setting of a topology: delays between sites. runbook/link-problems.ts checks them against the sites.
import { z } from 'zod'
import { siteNamePattern } from './sites.ts'
import { durationWithin } from './values.ts'

/** One-way delays in ms, the same in both directions, by names such as `a <-> b`. */
export type Links = Readonly<Record<string, number>>

/** About halfway around the earth. The timeouts of health checks and the control plane assume this maximum. */
const maxLinkDelayMs = 150

const name = z
  .string()
  .regex(
    new RegExp(`^${siteNamePattern} <-> ${siteNamePattern}$`),
    'expected the two sites of a link, such as "a <-> b", with spaces around the two-way arrow',
  )
const bounds = `expected a one-way delay of 1ms to ${maxLinkDelayMs}ms, which is half of a round trip`
const delayMs = z.number().min(1, bounds).max(maxLinkDelayMs, bounds)

export const linksInMs = z.record(name, delayMs)
/** The YAML form: `{ a <-> b: 35ms }`. */
export const linksInText = z.record(
  name,
  z.union([z.string(), z.literal(0)], { error: bounds }).pipe(durationWithin(delayMs)),
)

export function linkName(one: string, other: string): string {
  return `${one} <-> ${other}`
}

export function parseLinkName(link: string): readonly [string, string] {
  const [one = '', other = ''] = link.split(' <-> ')
  return [one, other]
}

/** The configured delay between two sites, in either direction; undefined if none is configured. */
export function configuredDelayMs(links: Links | undefined, one: string, other: string): number | undefined {
  return links?.[linkName(one, other)] ?? links?.[linkName(other, one)]
}

/** Converts links to their YAML form. The inverse of `linksInText`. */
export function linksText(links: Links = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(links).map(([link, ms]) => [link, `${ms}ms`]))
}

/** Encodes links in a canonical form for environment variables, such as `a-b:35,a-c:75`. */
export function encodeLinks(links: Links = {}): string {
  const entries = Object.entries(links).map(([link, ms]) => `${parseLinkName(link).toSorted().join('-')}:${ms}`)
  return entries.toSorted().join(',')
}

/** Parses the output of `encodeLinks`. */
export const encodedLinks = z
  .string()
  .transform((word): unknown => {
    const pairs = word === '' ? [] : word.split(',').map((each) => each.split(':'))
    return Object.fromEntries(pairs.map(([ends = '', ms]) => [ends.replace('-', ' <-> '), Number(ms)]))
  })
  .pipe(linksInMs)
