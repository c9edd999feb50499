// Renders the timeline: key events first, followed by the full list with a filter by source.
import type { TimelineEvent } from '#protocol/timeline.ts'
import { sinceMs } from '#protocol/nanoseconds.ts'
import { clockOf } from './clock.ts'
import { escapeMarkup, escapeProse } from './escape.ts'
import type { ReportInput } from './report-input.ts'

const maxEvents = 3000
const keyEvents = [
  'member-down',
  'suspect',
  'epoch-taken',
  'fenced',
  'promoted',
  'demoted',
  'refused',
  'switchover',
  'switchover-refused',
  'switchover-aborted',
]

function item(event: TimelineEvent, zeroNs: bigint): string {
  const seconds = sinceMs(zeroNs, event.atNs) / 1000
  const sign = seconds < 0 ? '−' : '+'
  const who = event.site === event.source ? event.source : `${event.source} ${event.site}`
  return `<li class="${event.source}"><time>${sign}${Math.abs(seconds).toFixed(3)} s</time><span class="who">${escapeMarkup(who)}</span><b>${escapeMarkup(event.kind)}</b><span class="why">${escapeProse(event.reason)}</span></li>`
}

function filter(sources: readonly string[]): string {
  const boxes = sources.map(
    (source) => `<label><input type="checkbox" id="show-${source}" checked> ${escapeMarkup(source)}</label>`,
  )
  const rules = sources.map((source) => `.log:has(#show-${source}:not(:checked)) li.${source} { display: none }`)
  return `<style>${rules.join('\n')}</style><fieldset class="filter"><legend>Show</legend>${boxes.join('')}</fieldset>`
}

export function renderTimeline({ journal, events }: ReportInput): string {
  if (events.length === 0) return '<p>No event was received.</p>'
  const { zeroNs, zero } = clockOf(journal)
  const turning = events.filter(({ source, kind }) => source === 'harness' || keyEvents.includes(kind))
  const sources = [...new Set(events.map((each) => each.source))]
  const rest =
    events.length > maxEvents ? `<p class="soft">and ${events.length - maxEvents} more in timeline.ndjson</p>` : ''
  const all = events.slice(0, maxEvents).map((event) => item(event, zeroNs))
  const list = `<ol class="events">${turning
    .slice(0, 200)
    .map((event) => item(event, zeroNs))
    .join('\n')}</ol>`
  return `<p class="soft">Seconds from ${zero}. Each decision is shown with its reason.</p>
${turning.length > 60 ? `<details open><summary>The ${turning.length} key events</summary>${list}</details>` : list}
<details class="log"><summary>All ${events.length} events, by source</summary>${filter(sources)}<ol class="events">${all.join('\n')}</ol>${rest}</details>`
}
