// The `links` setting of a topology: delays between sites. src/plan/topology/link-problems.ts checks them against the sites.
import { z } from 'zod'
import { anyDurationText } from '../values.ts'
import { siteNamePattern } from './sites.ts'

/** One-way delays in ms, by names such as `a <-> b` (both directions) or `a -> b`. */
export type Links = Readonly<Record<string, number>>

/** The value of `links` that selects published delays between cloud regions. */
export const cloudPreset = 'cloud'

const name = z
  .string()
  .regex(
    new RegExp(`^(${siteNamePattern} <?-> ${siteNamePattern}|others)$`),
    'expected the two sites of a link, such as "a <-> b" or "a -> b", with spaces around the arrow',
  )
const bounds = 'expected a one-way delay of 0.1ms to 500ms, which is half of a round trip'
const delayMs = z.number().min(0.1, bounds).max(500, bounds)

export const linksInMs = z.record(name, delayMs)

/** Matches a mapping whose unlisted links have the delays of the preset. */
export const basedOnCloud = z
  .looseObject({ others: z.literal(cloudPreset) })
  .transform(({ others: _preset, ...listed }) => listed)

/** `links: 20ms` and `links: cloud` are short for a mapping with only `others`. */
const shortForm = new RegExp(`^(${cloudPreset}$|\\d)`)
export const linksAsMapping = (stated: unknown): unknown =>
  typeof stated === 'string' && shortForm.test(stated) ? { others: stated } : stated

/** The YAML form, such as `{ a <-> b: 35ms, others: 20ms }`. `resolveLinks` expands `others` and the preset. */
export const linksInText = z
  .preprocess(
    (stated) => basedOnCloud.safeParse(linksAsMapping(stated)).data ?? linksAsMapping(stated),
    z.record(name, z.union([z.string(), z.literal(0)], { error: bounds }).pipe(anyDurationText.pipe(delayMs)), {
      error: ({ code }) =>
        code === 'invalid_type' ? `expected ${cloudPreset}, or delays such as 20ms or { a <-> b: 35ms }` : undefined,
    }),
  )
  .meta({ type: ['object', 'string'], pattern: shortForm.source })

export function linkName(one: string, other: string): string {
  return `${one} <-> ${other}`
}

export function parseLinkName(link: string): readonly [string, string] {
  const [one = '', , other = ''] = link.split(' ')
  return [one, other]
}

/** The one or two directions that a link name covers, each in the form `a -> b`. */
export function directionsOf(link: string): readonly string[] {
  const [one, other] = parseLinkName(link)
  return link === linkName(one, other) ? [`${one} -> ${other}`, `${other} -> ${one}`] : [link]
}

/** The configured delay in one direction; undefined if there is none. */
export function configuredDelayMs(links: Links | undefined, from: string, to: string): number | undefined {
  return links?.[`${from} -> ${to}`] ?? links?.[linkName(from, to)] ?? links?.[linkName(to, from)]
}

/** A canonical form for comparing links, such as `a <-> b: 35ms, a -> c: 75ms`. */
export function encodeLinks(links: Links = {}): string {
  const entries = Object.entries(links).map(([link, ms]) => {
    const [from, to] = parseLinkName(link)
    return `${configuredDelayMs(links, to, from) === ms ? [from, to].toSorted().join(' <-> ') : link}: ${ms}ms`
  })
  return [...new Set(entries)].toSorted().join(', ')
}
