// The metrics of comparison tables, across all data sets of a drill. docs/reference/comparisons.md defines them.
import { sum } from '#harness/report/distribution.ts'
import { formatMetric, formatRestored, storeLosses } from '#harness/report/format-metrics.ts'
import { formatMs, formatRangeMs } from '#harness/runbook/objectives.ts'
import type { Consistency } from '#protocol/consistency.ts'
import type { FaultRecord } from '#protocol/journal.ts'
import { areasOf, nearestRegion } from '#protocol/layout.ts'
import type { Operation } from '#protocol/operation.ts'
import type { Area, Region } from '#protocol/sites.ts'
import { type Drill, unknown } from './table.ts'
import type { Metric } from './variants.ts'

/** The client areas nearest to the region that the fault targeted, or all other areas. */
type Side = 'affected' | 'others'

const faultOf = ({ journals }: Drill): FaultRecord | undefined => journals[0].faults.find(({ outside }) => !outside)
const worst = (all: readonly Metric[]): Metric =>
  all.find(({ value }) => value === null) ?? all.toSorted((one, other) => other.value! - one.value!)[0]!

/** Only none and all are shown as 0 % and 100 %. */
function percent(part: number, whole: number): string {
  if (part === 0 || part === whole) return part === 0 ? '0 %' : '100 %'
  return `${Math.min(99.9, Math.max(0.1, (100 * part) / whole)).toFixed(1)} %`
}

/** The region that the role `primary` had when the fault began, which need not be the home region. */
export function targetRegion(drill: Drill): Region {
  const { regions, home } = drill.journals[0].topology
  const [name] = (faultOf(drill)?.target ?? '').replace(/^region /, '').split(/[ ,|]/)
  return regions.find((each) => each === name) ?? home
}

export function areasOn(drill: Drill, side: Side): readonly Area[] {
  const [{ topology }, region] = [drill.journals[0], targetRegion(drill)]
  return areasOf(topology).filter((area) => (nearestRegion(topology, area) === region) === (side === 'affected'))
}

/** The value is a fraction. Operations within one timeout of the heal are excluded, because they could wait for it. */
export function availability(drill: Drill, side: Side, kind: Operation['kind']): Metric {
  const [fault, areas] = [faultOf(drill), areasOn(drill, side)]
  if (fault?.healBeganNs == null) return unknown('the drill did not heal a fault')
  const [from, to] = [BigInt(fault.lastNs), BigInt(fault.healBeganNs) - BigInt(Math.round(drill.load.timeout * 1e6))]
  const overlaps = (fromNs: string, toNs = fromNs): boolean => BigInt(toNs) >= from && BigInt(fromNs) < to
  const gaps = drill.journals.flatMap(({ collection }) => areas.flatMap((area) => collection[area]?.spans ?? []))
  if (gaps.some((gap) => gap.kind !== 'late' && overlaps(gap.fromNs, gap.toNs)))
    return unknown('a client did not send or report all of its operations')
  const all = drill.operations.filter(
    (each) => each.kind === kind && areas.includes(each.area) && overlaps(each.intendedNs),
  )
  if (all.length === 0) return unknown(`no ${kind} was scheduled during the fault`)
  const { length } = all.filter(({ outcome }) => outcome === 'ok')
  return { value: length / all.length, text: percent(length, all.length), why: null }
}

/** The longest time to restore service after the fault itself, ignoring later incidents such as the failback. */
export function rto(drill: Drill, side: Side): Metric {
  const fault = faultOf(drill)
  const results = drill.journals.flatMap((journal) => {
    const index = journal.incidents.findIndex(({ cause }) => cause === 'fault')
    return areasOn(drill, side).flatMap((area): Metric | [] => {
      const times = journal.incidents[index]?.areas[area]
      if (times === undefined || fault?.healBeganNs == null) return []
      if (times.isolated) return { value: null, text: 'n/a', why: 'these clients run inside the lost region' }
      const { text, why } = formatRestored(journal, `incidents[${index}].areas.${area}`, times, true)
      const isLate = (times.restoredMs ?? 0) * 1e6 > BigInt(fault.healBeganNs) - BigInt(fault.firstNs)
      return { value: times.restoredMs, text, why: isLate ? 'service was restored only after the heal began' : why }
    })
  })
  return results.length === 0 ? unknown('the drill recorded no incident for these clients') : worst(results)
}

/** The value is the number of lost writes. @param caveat applies to a result of 0 */
export function rpo({ journals }: Drill, caveat: string | null): Metric {
  const losses = journals.map((journal) => ({ journal, ...storeLosses(journal)[0]! }))
  const vague = losses.find(({ lostCount }) => lostCount === null)
  if (vague) return { value: null, ...formatMetric(vague.journal, `rpo.${vague.name}.lostCount`, null) }
  const value = sum(losses.map(({ lostCount }) => lostCount!))
  if (value === 0) return { value, text: '0', why: caveat }
  if (losses.some(({ windowMs }) => windowMs === null))
    return { value, text: `${value}`, why: 'no fault explains the loss' }
  return { value, text: `${value} in ${formatMs(Math.max(...losses.map(({ windowMs }) => windowMs ?? 0)))}`, why: null }
}

const fromCheckers =
  (measure: (all: readonly Consistency[]) => Metric) =>
  ({ journals }: Drill): Metric => {
    const all = journals.flatMap(({ consistency }) => consistency ?? [])
    return all.length === journals.length ? measure(all) : unknown('the consistency checkers did not run')
  }

/** The value is the proven count. @param outOf the successful operations to express it as a percentage of */
export const anomalies = (kind: 'lost-updates' | 'stale-reads' | 'diverged-keys', outOf?: 'reads' | 'writes') =>
  fromCheckers((all) => {
    const tallies = all.map((each) => (kind === 'lost-updates' ? each.lostUpdates : each.counts[kind]!))
    const value = sum(tallies.map(({ count }) => count))
    const why = tallies.find(({ reason }) => reason !== null)?.reason ?? null
    if (value === 0) return why === null ? { value, text: '0', why } : unknown(`none is proven, but ${why}`)
    const ratio = outOf === undefined ? '' : ` (${percent(value, sum(all.map((each) => each[outOf])))})`
    return { value, text: `${why === null ? '' : '>= '}${value}${ratio}`, why }
  })

/** Proven lost updates and stale reads per 1,000 successful operations. */
export const anomalyRate = fromCheckers((all) => {
  const tallies = all.flatMap(({ lostUpdates, counts }) => [lostUpdates, counts['stale-reads']!])
  const [count, total] = [sum(tallies.map((each) => each.count)), sum(all.map(({ reads, writes }) => reads + writes))]
  const why = tallies.find(({ reason }) => reason !== null)?.reason ?? null
  if (total === 0) return unknown('no operation succeeded')
  const value = (1000 * count) / total
  return { value, text: `${why === null ? '' : '>= '}${Number(value.toFixed(1))}`, why }
})

export const staleAge = (statistic: 'median' | 'max') =>
  fromCheckers((all) => {
    const ages = all.flatMap(({ staleAgeMs }) => staleAgeMs?.[statistic] ?? [])
    const value = ages.length === 0 ? null : Math.max(...ages)
    return { value, text: value === null ? 'n/a' : formatMs(value), why: null }
  })

/** The value is the upper bound. */
export const convergence = fromCheckers((all) => {
  const ranges = all.map((each) => each.convergence ?? { minMs: 0, maxMs: null, reason: 'the fault was not healed' })
  const [low, open] = [Math.max(...ranges.map(({ minMs }) => minMs)), ranges.find(({ maxMs }) => maxMs === null)]
  if (open) return { value: null, text: low === 0 ? 'unknown' : `>= ${formatMs(low)}`, why: open.reason }
  const value = Math.max(...ranges.map(({ maxMs }) => maxMs!))
  return { value, text: formatRangeMs(low, value), why: null }
})

/** The value is 1 or 0. Porcupine checks only registers, but one stale read disproves it for any workload. */
export const linearizable = fromCheckers((all) => {
  if (all.some((each) => each.linearizability?.isLinearizable === false || each.counts['stale-reads']!.count > 0))
    return { value: 0, text: 'no', why: null }
  const open = all.find((each) => each.linearizability?.isLinearizable !== true)
  if (open) return unknown(open.linearizability?.reason ?? 'only the register workload is checked')
  return { value: 1, text: 'yes', why: null }
})
