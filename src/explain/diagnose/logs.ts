// Separates the log lines of an incident from those of normal operation, and matches patterns against them.
import type { MeasurementContext } from '#judge/measure/incidents/context.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { lastUntil, runningMaximum } from '#judge/measure/sorted.ts'
import { faultSpans, lateHealMs } from '#judge/measure/history/fault-spans.ts'
import { messageOfLine, mostFrequent } from '#judge/measure/services/error-lines.ts'
import type { Evidence } from '#schema/journal/diagnosis.ts'
import type { LogPattern } from '#schema/journal/log-patterns.ts'
import { templateOf } from '#schema/record/log-template.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import { memoize } from '#util/memoize.ts'

/** A line from the startup is routine only if its service logs it in this many different seconds. */
const minRoutineSeconds = 5
/** A service is noisy if it logs a line of a new kind in more than this fraction of the load's seconds. */
const maxNoveltyRatio = 0.5

export interface Line extends Evidence {
  /** The whole line, of which `text` is the message. */
  readonly raw: string
  readonly template: string
  readonly isMember: boolean
  /** True if such lines also appear in normal operation. */
  readonly isRoutine: boolean
  /**
   * True if the line is evidence even without a pattern: it has words, is not routine, and its service is not noisy.
   */
  readonly isNew: boolean
}

export const evidenceOf = ({ atMs, service, text }: Evidence): Evidence => ({ atMs, service, text })

/** The first line of the most frequent kind; undefined if there are no lines. */
export function mostFrequentOf(errors: readonly Line[]) {
  const kinds = [...Map.groupBy(errors, ({ template }) => template).values()]
  return mostFrequent(kinds.map((alike) => ({ line: alike[0]!, count: alike.length, lastMs: alike.at(-1)!.atMs })))
}

const countSeconds = (lines: readonly Evidence[]): number =>
  new Set(lines.map(({ atMs }) => Math.floor(atMs / 1000))).size

export const membersOf = memoize(
  ({ samples }: DrillRecord): ReadonlySet<string> =>
    new Set(samples.flatMap((sample) => sample.members ?? []).map(({ service }) => service)),
)

/** Returns a test of whether a fault had cut a whole site off, or taken it down. */
export function cutOffSites({ record }: MeasurementContext): (site: string | undefined, atMs: number) => boolean {
  const cuts = faultSpans(record).flatMap((span) => span.fault.isolatedAreas.map((area) => ({ ...span, area })))
  // Each span is extended to the latest end so far, so that the last one that has begun decides.
  const bySite = new Map<string | undefined, Span[]>()
  for (const [area, spans] of Map.groupBy(cuts, (cut) => cut.area)) {
    const endsMs = runningMaximum(spans.map(({ toMs }) => toMs))
    bySite.set(
      area,
      spans.map(({ fromMs }, index) => ({ fromMs, toMs: endsMs[index]! })),
    )
  }
  return (site, atMs) => atMs < (lastUntil(bySite.get(site) ?? [], atMs, ({ fromMs }) => fromMs)?.toMs ?? -Infinity)
}

/**
 * Returns the stack's lines in ms from the drill's origin. It omits a site that is cut off, whose view does not explain
 * the recovery of the others.
 * @param normalUntilMs the start of the first incident
 */
export function classifyLogs(context: MeasurementContext, normalUntilMs: number): readonly Line[] {
  const { record, load } = context
  const sources = new Map(record.logSources.map((source) => [source.service, source]))
  const members = membersOf(record)
  const isCutOff = cutOffSites(context)
  const untilMs = lateHealMs(record)
  const lines = record.logs.flatMap(({ atNs, service, text: raw }) => {
    const atMs = sinceMs(record.originNs, atNs)
    const source = sources.get(service)
    if (source?.isTestbed || isCutOff(source?.site, atMs)) return []
    if (atMs >= untilMs) return []
    const text = messageOfLine(raw)
    return { atMs, service, text, raw, template: templateOf(text), isMember: members.has(service) }
  })

  const routine = new Set<string>()
  const noisy = new Set<string>()
  for (const [service, own] of Map.groupBy(lines, (line) => line.service)) {
    const kinds = Map.groupBy(own, ({ template }) => template)
    for (const [template, alike] of kinds) {
      const last = alike.findLast(({ atMs }) => atMs < normalUntilMs)
      if (last && (last.atMs >= load.fromMs || countSeconds(alike) >= minRoutineSeconds)) routine.add(template)
    }
    // The start of the load causes new lines of its own.
    const novel = [...kinds.values()].map((alike) => alike[0]!).filter(({ atMs }) => atMs > load.fromMs + 1000)
    const isNoisyBefore = !members.has(service) && countSeconds(novel.filter(({ atMs }) => atMs < normalUntilMs)) > 1
    if (isNoisyBefore || countSeconds(novel) * 1000 > maxNoveltyRatio * (load.toMs - load.fromMs)) noisy.add(service)
  }
  return lines.map((line) => ({
    ...line,
    isRoutine: routine.has(line.template),
    isNew: /\p{L}{3}/u.test(line.template) && !routine.has(line.template) && !noisy.has(line.service),
  }))
}

/** Applies every condition of the pattern that depends only on the lines, which must be in chronological order. */
export function findMatches(pattern: LogPattern, lines: readonly Line[]): readonly Line[] {
  const matching = (source: string): readonly Line[] => {
    const expression = new RegExp(source)
    return lines.filter(({ raw }) => expression.test(raw))
  }
  const found = matching(pattern.match).filter(({ isMember }) => isMember || !pattern['members-only'])
  if (found.length === 0 || (pattern.unless !== undefined && matching(pattern.unless).length > 0)) return []
  if (pattern.after === undefined) return found
  const earlier = Map.groupBy(matching(pattern.after), ({ service }) => service)
  const objections = pattern['unless-between'] === undefined ? [] : matching(pattern['unless-between'])
  return found.filter(({ service, atMs }) => {
    const start = earlier.get(service)?.findLast((line) => line.atMs <= atMs)
    return start !== undefined && !objections.some((line) => line.atMs >= start.atMs && line.atMs <= atMs)
  })
}
