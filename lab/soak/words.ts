// A soak as people read it.
import { shareText } from '#report/figures.ts'
import { many, percent } from '#report/words.ts'
import { formatMs } from '#runbook/objectives.ts'
import type { Estimate, NineMore } from './estimates.ts'
import { isUnknown, type SoakFigures, type Unknown } from './figures.ts'
import type { Outage } from './outages.ts'
import type { Soak } from './soak.ts'

type Format = (value: number) => string

const time: Format = (ms) => (ms < 120_000 ? formatMs(ms) : `${(ms / 60_000).toFixed(1)} min`)
/** With three digits of what is missing to 100 %, so that no outage is rounded away. */
const nines: Format = (share) => percent(share, share >= 1 ? 0 : Math.max(1, -Math.floor(Math.log10(1 - share))))
const spent: Format = (share) => `${percent(share)} spent${share > 1 ? ' (exceeded)' : ''}`

/** The reasons are told once, below all figures. */
function unknownWords({ atLeast, atMost }: Unknown, format: Format): string {
  if (atLeast !== undefined && atLeast > 0) return `unknown, at least ${format(atLeast)}`
  return atMost === undefined ? 'unknown' : `unknown, at most ${format(atMost)}`
}

function numberWords(figure: number | Unknown, format: Format): string {
  return isUnknown(figure) ? unknownWords(figure, format) : format(figure)
}

function estimateWords(figure: Estimate | Unknown, format: Format): string {
  if (isUnknown(figure)) return unknownWords(figure, format)
  const { value, low, high } = figure
  if (value === null) return low === null ? 'none: no failure' : `more than ${format(low)} (95 % interval): no failure`
  if (low === null || high === null) return `${format(value)}, without an interval: no failure`
  return `${format(value)} (95 % interval: ${format(low)} to ${format(high)})`
}

function requestWords(figure: SoakFigures['availabilityByRequests']): string {
  return isUnknown(figure) ? 'unknown' : `${nines(figure.value)} (${figure.all - figure.ok} of ${figure.all} not ok)`
}

function nineMoreWords(figure: NineMore | Unknown | null): string {
  if (figure === null) return 'nothing to tell: no failure'
  if (isUnknown(figure)) return 'unknown'
  const times = `${figure.factor.toFixed(1)} times`
  return `${nines(figure.availability)} takes failures ${times} rarer (MTBF ${time(figure.mtbfMs)}), or recovery ${times} faster (MTTR ${time(figure.mttrMs)})`
}

function outageWords({ fromMs, toMs, incidents, open }: Outage): string {
  return `after ${time(fromMs)}: ${open ? 'still out at the end' : `out for ${time(toMs - fromMs)}`} (${incidents.join(', ')})`
}

function figureLines(figures: SoakFigures | Unknown, slo: number): readonly string[] {
  if (isUnknown(figures)) return ['no figures']
  const { downMs, resolutionMs } = figures
  const doubt = isUnknown(downMs) || downMs === 0 ? '' : `, give or take ${time(resolutionMs)}`
  const rows: readonly (readonly [string, string])[] = [
    ['observed', `${time(figures.observedMs)}, with ${many(figures.faultsInjected, 'fault')} injected`],
    ['failures that clients saw', numberWords(figures.failures, String)],
    ...figures.outages.map((each) => ['', outageWords(each)] as const),
    ['up time', numberWords(figures.upMs, time)],
    ['down time', `${numberWords(downMs, time)}${doubt}`],
    ['MTBF', estimateWords(figures.mtbfMs, time)],
    ['MTTR', estimateWords(figures.mttrMs, time)],
    ['availability by time', estimateWords(figures.availabilityByTime, nines)],
    ['availability by requests', requestWords(figures.availabilityByRequests)],
    [`error budget of ${shareText(slo)}`, `by time: ${numberWords(figures.budgetSpentByTime, spent)}`],
    ['', `by requests: ${numberWords(figures.budgetSpentByRequests, spent)}`],
    ['one nine more', nineMoreWords(figures.nineMore)],
  ]
  const width = Math.max(...rows.map(([title]) => title.length))
  return rows.map(([title, text]) => `${title.padEnd(width)}  ${text}`)
}

export function renderSoak(soak: Soak): string {
  const { successRate, p99Ms } = soak.thresholds
  const dataSets = Object.entries(soak.dataSets)
  return [
    ...dataSets.flatMap(([name, figures]) => [
      ...(dataSets.length === 1 ? [] : [`data set ${name}`]),
      ...figureLines(figures, soak.slo),
      '',
    ]),
    `Service is down while any client area misses success >= ${shareText(successRate)}, p99 <= ${formatMs(p99Ms)}.`,
    'The intervals assume independent, exponential up and down times (docs/how-to/soak.md).',
    '',
    ...soak.notes.map((each) => `note: ${each}`),
    ...soak.unknown.map((each) => `unknown: ${each}`),
    ...soak.violations.map((each) => `violation: ${each}`),
    `${soak.verdict.toUpperCase()}: ${soak.drill}`,
  ].join('\n')
}
