// The delays that a topology states for the links between its sites. Whether they fit its sites: `runbook/link-problems.ts`.
import { z } from 'zod'
import { siteWord } from './sites.ts'
import { durationWithin } from './values.ts'

/** One-way delays in ms, the same in both directions, by names such as `a <-> b`. */
export type Links = Readonly<Record<string, number>>

/** About half way round the earth. The time-outs of health checks and of the control plane are made for no more. */
const longestLinkMs = 150

const name = z
  .string()
  .regex(
    new RegExp(`^${siteWord} <-> ${siteWord}$`),
    'expected the two sites of a link, such as "a <-> b", with spaces around the two-way arrow',
  )
const bounds = `expected a one-way delay of 1ms to ${longestLinkMs}ms, which is half of a round trip`
const delayMs = z.number().min(1, bounds).max(longestLinkMs, bounds)

export const linksInMs = z.record(name, delayMs)
/** As people write them: `{ a <-> b: 35ms }`. */
export const linksInText = z.record(name, z.string({ error: bounds }).pipe(durationWithin(delayMs)))

export function linkName(one: string, other: string): string {
  return `${one} <-> ${other}`
}

export function endsOf(link: string): readonly [string, string] {
  const [one = '', other = ''] = link.split(' <-> ')
  return [one, other]
}

/** Undefined: it is not stated, in either order of its ends. */
export function statedDelayMs(links: Links | undefined, one: string, other: string): number | undefined {
  return links?.[linkName(one, other)] ?? links?.[linkName(other, one)]
}

/** What `linksInText` reads. */
export function linksText(links: Links = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(links).map(([link, ms]) => [link, `${ms}ms`]))
}

/** One word, `a-b:35,a-c:75`, whatever the order of the links and of their ends. Empty: none is stated. */
export function linksWord(links: Links = {}): string {
  const words = Object.entries(links).map(([link, ms]) => `${endsOf(link).toSorted().join('-')}:${ms}`)
  return words.toSorted().join(',')
}

/** Reads a `linksWord`. */
export const linksInWord = z
  .string()
  .transform((word): unknown => {
    const pairs = word === '' ? [] : word.split(',').map((each) => each.split(':'))
    return Object.fromEntries(pairs.map(([ends = '', ms]) => [ends.replace('-', ' <-> '), Number(ms)]))
  })
  .pipe(linksInMs)
