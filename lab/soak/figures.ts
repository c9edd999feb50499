// The figures of a soak, from a drill's journal alone. Pure. Each is right, or unknown with the reason: docs/how-to/soak.md defines them.
import { sinceMs } from '#measure/history.ts'
import { type Journal, withoutSuccess } from '#protocol/journal.ts'
import { reasonOf } from '#report/figures.ts'
import { availabilityOf, type Estimate, mtbfOf, mttrOf, type NineMore, nineMoreOf } from './estimates.ts'
import { type Outage, outagesOf } from './outages.ts'

/** In the place of a figure: why there is none, and what was found all the same, in the figure's unit. */
export interface Unknown {
  readonly unknown: string
  readonly atLeast?: number
  readonly atMost?: number
}

export function isUnknown(figure: unknown): figure is Unknown {
  return typeof figure === 'object' && figure !== null && 'unknown' in figure
}

/** Shares are 0..1; a budget is 1 where all of it is spent. */
export interface SoakFigures {
  /** How long the load ran. */
  readonly observedMs: number
  readonly faultsInjected: number
  /** Those that were measured. */
  readonly outages: readonly Outage[]
  /** How many outages clients saw. */
  readonly failures: number | Unknown
  readonly upMs: number | Unknown
  readonly downMs: number | Unknown
  /** How far up and down time may be from the truth either way. */
  readonly resolutionMs: number
  readonly mtbfMs: Estimate | Unknown
  readonly mttrMs: Estimate | Unknown
  readonly availabilityByTime: Estimate | Unknown
  readonly budgetSpentByTime: number | Unknown
  /** Null: there was no failure. */
  readonly nineMore: NineMore | Unknown | null
  readonly availabilityByRequests: { readonly value: number; readonly ok: number; readonly all: number } | Unknown
  readonly budgetSpentByRequests: number | Unknown
}

type ByRequests = Pick<SoakFigures, 'availabilityByRequests' | 'budgetSpentByRequests'>
type ByTime = Omit<SoakFigures, keyof ByRequests | 'observedMs' | 'faultsInjected'>

/** @param slo the availability that is promised, above 0 and below 1 */
export function soakFigures(journal: Journal, slo: number): SoakFigures | Unknown {
  const { loadNs } = journal
  const fromNs = BigInt(loadNs?.from ?? 0)
  const observedMs = sinceMs(fromNs, loadNs?.to ?? fromNs)
  if (observedMs <= 0) return { unknown: 'no load ran' }
  return {
    observedMs,
    faultsInjected: journal.faults.filter(({ outside }) => !outside).length,
    ...byTime(journal, fromNs, observedMs, slo),
    ...byRequests(journal, slo),
  }
}

function byTime(journal: Journal, fromNs: bigint, observedMs: number, slo: number): ByTime {
  const { outages, leastDownMs, resolutionMs, doubts } = outagesOf(journal, { fromNs, lastedMs: observedMs })
  const failures = outages.length
  const downMs = outages.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0)
  const upMs = observedMs - downMs
  const budgetMs = (1 - slo) * observedMs
  const stillOut = outages
    .filter(({ open }) => open)
    .map(({ incidents }) => `the outage of ${incidents.join(', ')} was still going on when the load ended`)
  const unknown = [...doubts, ...stillOut].join('; ')
  // How long service was up before an outage does not depend on when that ends.
  const ofUpTime =
    doubts.length === 0
      ? { failures, upMs, mtbfMs: mtbfOf(failures, upMs) }
      : { failures: { unknown, atLeast: failures }, upMs: { unknown, atMost: upMs }, mtbfMs: { unknown } }
  const ofDownTime =
    unknown === ''
      ? {
          downMs,
          mttrMs: mttrOf(failures, downMs),
          availabilityByTime: availabilityOf(failures, upMs, downMs),
          budgetSpentByTime: downMs / budgetMs,
          nineMore: nineMoreOf(failures, upMs, downMs),
        }
      : {
          downMs: { unknown, atLeast: leastDownMs },
          mttrMs: { unknown },
          availabilityByTime: { unknown, atMost: 1 - leastDownMs / observedMs },
          budgetSpentByTime: { unknown, atLeast: leastDownMs / budgetMs },
          nineMore: { unknown },
        }
  return { outages, resolutionMs, ...ofUpTime, ...ofDownTime }
}

function byRequests(journal: Journal, slo: number): ByRequests {
  const { ok } = journal.requests
  const bad = withoutSuccess(journal)
  if (ok === null || bad === null || ok + bad === 0) {
    const none = { unknown: reasonOf(journal, 'requests.ok') ?? 'no request was counted' }
    return { availabilityByRequests: none, budgetSpentByRequests: none }
  }
  const all = ok + bad
  return { availabilityByRequests: { value: ok / all, ok, all }, budgetSpentByRequests: bad / ((1 - slo) * all) }
}
