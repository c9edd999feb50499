// Reads a drill's results, and the time that its app and its stated faults need, from the journal. Pure.
import { z } from 'zod'
import { sum } from '#util/distribution.ts'

const ms = z.number().nullable()
const instantMs = z.string().transform((ns) => Number(ns) / 1e6)

/** Only the keys that the benchmark reads, so that the journal of another commit is accepted too. */
const caseJournal = z.object({
  isAtRest: z.boolean().optional(),
  rto: z.object({ restoredMs: ms, resolutionMs: ms }),
  rpo: z.record(z.string(), z.object({ lostCount: z.number().nullable(), windowMs: ms })),
  incidents: z.array(z.object({ t0: z.object({ ns: instantMs }), restoredMs: ms, ongoingOutageMs: ms })),
  faults: z.array(
    z.object({ id: z.string(), firstNs: instantMs, store: z.object({ isOptional: z.boolean() }).optional() }),
  ),
  steps: z.array(z.object({ kind: z.string(), title: z.string(), fromNs: instantMs, toNs: instantMs })),
})
type CaseJournal = z.infer<typeof caseJournal>

const wholeJournal = caseJournal.extend({
  cases: z.array(z.object({ name: z.string(), journal: caseJournal.optional() })).optional(),
})

/** The parameters of the runbook `database-failover`. */
export interface Downtimes {
  readonly usualMs: number
  readonly longMs: number
  readonly optionalMs: number
}

export interface Recovery {
  readonly rtoMs: number | null
  readonly rtoResolutionMs: number | null
  readonly rpo: CaseJournal['rpo']
}

export interface DrillResults extends Recovery {
  readonly cases: Readonly<Record<string, Recovery>>
}

export interface DrillTimes {
  readonly neededSeconds: number
  readonly downtimeSeconds: number
  readonly drill: DrillResults
}

type Span = readonly [fromMs: number, toMs: number]

/** The time that at least one span covers. */
function coveredMs(spans: readonly Span[]): number {
  let totalMs = 0
  let reachedMs = -Infinity
  for (const [fromMs, toMs] of spans.toSorted(([left], [right]) => left - right)) {
    totalMs += Math.max(0, toMs - Math.max(fromMs, reachedMs))
    reachedMs = Math.max(reachedMs, toMs)
  }
  return totalMs
}

function downtimeSpans({ faults }: CaseJournal, downtimes: Downtimes | undefined): readonly Span[] {
  if (downtimes === undefined) return []
  return faults.map(({ id, firstNs: fromMs, store }) => {
    const longMs = store?.isOptional ? downtimes.optionalMs : downtimes.longMs
    return [fromMs, fromMs + (id.endsWith('long-outage') ? longMs : downtimes.usualMs)]
  })
}

function neededSpans({ incidents, steps, isAtRest }: CaseJournal): readonly Span[] {
  const outages = incidents.map(({ t0, restoredMs, ongoingOutageMs }): Span => [
    t0.ns,
    t0.ns + (ongoingOutageMs ?? restoredMs ?? 0),
  ])
  const neededSteps = steps.filter(({ kind, title }) => {
    // Only the title distinguishes a hold of a fixed length from one that firedrill may end early.
    const isFixedHold = kind === 'hold' && title.startsWith('Hold for ')
    // Without load there is no outage to measure, so the steps of the recovery stand in for it.
    const isRecoveryAtRest = isAtRest === true && ['action', 'exec'].includes(kind)
    return isFixedHold || isRecoveryAtRest
  })
  return [...outages, ...neededSteps.map(({ fromNs, toNs }): Span => [fromNs, toNs])]
}

function recoveryOf({ rto, rpo }: CaseJournal): Recovery {
  return { rtoMs: rto.restoredMs, rtoResolutionMs: rto.resolutionMs, rpo }
}

/** @param downtimes given for `database-failover`, whose journal has only the measured downtimes */
export function readDrill(json: unknown, downtimes?: Downtimes): DrillTimes {
  const whole = wholeJournal.parse(json)
  const ranCases = (whole.cases ?? []).flatMap(({ name, journal }) => (journal ? [{ name, journal }] : []))
  const journals = whole.cases === undefined ? [whole] : ranCases.map(({ journal }) => journal)
  const secondsOf = (spansOf: (journal: CaseJournal) => readonly Span[]): number =>
    sum(journals.map((journal) => coveredMs(spansOf(journal)))) / 1000
  const cases = Object.fromEntries(ranCases.map(({ name, journal }) => [name, recoveryOf(journal)]))
  return {
    neededSeconds: secondsOf((journal) => [...neededSpans(journal), ...downtimeSpans(journal, downtimes)]),
    downtimeSeconds: secondsOf((journal) => downtimeSpans(journal, downtimes)),
    drill: { ...recoveryOf(whole), cases },
  }
}
