// The timeline's lanes: faults, commands, the phases of each outage, each member's role and each area's requests.
import type { Incident, Journal } from '#schema/journal.ts'
import { siteKeys } from '#schema/layout.ts'
import { commandKinds } from '#schema/runbook.ts'
import type { Area } from '#schema/sites.ts'
import { clockOf } from './clock.ts'
import { phaseLabel } from './diagnosis.ts'
import { type RequestSeries, seriesName } from './load-stats.ts'
import { faultEndNs } from './measurement-warnings.ts'
import type { ReportInput } from './report-input.ts'
import { describeFault } from './results.ts'
import type { Range } from './ui/plot.tsx'
import type { Bar, Lane } from './ui/timeline.tsx'

/** A bar of requests continues across a pause of up to this length. */
const maxPauseS = 2

/** Moves bars that overlap to further lanes. */
function stacked(name: string, bars: readonly Bar[]): Lane[] {
  const rows: Bar[][] = []
  for (const bar of bars) {
    const free = rows.find((row) => row.at(-1)!.range[1] <= bar.range[0])
    if (free === undefined) rows.push([bar])
    else free.push(bar)
  }
  return rows.map((row) => ({ name, bars: row }))
}

export function faultBars(journal: Journal, endS: number): Bar[] {
  const { secondsOf } = clockOf(journal)
  return journal.faults.map((fault) => {
    const endNs = faultEndNs(fault)
    return {
      range: [secondsOf(fault.firstNs), endNs === null ? endS : secondsOf(endNs)],
      kind: fault.background ? 'background' : 'fault',
      text: describeFault(fault),
    }
  })
}

function requestBars(series: RequestSeries): Bar[] {
  const shape = series.request === undefined ? `${series.kind}s` : 'requests'
  const bars: Bar[] = []
  for (const { range, state } of series.states) {
    const kind = `${shape} ${state}`
    const last = bars.at(-1)
    const continues = last?.kind === kind && range[0] - last.range[1] <= maxPauseS
    if (continues) bars.pop()
    bars.push({ range: continues ? [last.range[0], range[1]] : range, kind, text: '' })
  }
  return bars
}

/** Reads and writes share a lane, and each named request has its own. */
function clientLanes({ journal, load }: ReportInput, area: Area): Lane[] {
  const { secondsOf } = clockOf(journal)
  const own = load.series.filter((series) => series.area === area)
  const bars = own.filter(({ request }) => request === undefined).flatMap(requestBars)
  for (const { fromNs, toNs, count, kind } of journal.collection[area]?.spans ?? [])
    bars.push({ range: [secondsOf(fromNs), secondsOf(toNs)], kind, text: `${count} ${kind}` })
  const named = own.filter(({ request }) => request !== undefined)
  return [
    { name: `Clients in ${area}`, bars },
    ...named.map((series) => ({ name: seriesName(series, load), bars: requestBars(series) })),
  ]
}

export function lanesOf(input: ReportInput, [startS, endS]: Range): Lane[] {
  const { journal, load } = input
  const { secondsOf } = clockOf(journal)
  const between = (fromNs: string | null, toNs?: string | null): Range => [
    fromNs === null ? startS : secondsOf(fromNs),
    toNs == null ? endS : secondsOf(toNs),
  ]
  const phaseBars = ({ t0, diagnosis }: Incident): Bar[] =>
    (diagnosis?.phases ?? []).map((phase) => ({
      range: [secondsOf(t0.ns, phase.fromMs), secondsOf(t0.ns, phase.toMs)],
      kind: phase.name === null ? 'unnamed' : 'phase',
      text: phase.name ?? `${phaseLabel(phase, diagnosis!)} ${phase.evidence?.text ?? ''}`,
    }))
  const commands = journal.steps
    .filter((step) => commandKinds.some((kind) => kind === step.kind) && step.skipped === undefined)
    .map(({ fromNs, toNs, title }) => ({ range: between(fromNs, toNs), kind: 'command', text: title }))
  const epochs = journal.epochs.map(({ atNs, epoch, region }, index) => ({
    range: between(atNs, journal.epochs[index + 1]?.atNs),
    kind: 'epoch',
    text: `epoch ${epoch} in ${region ?? 'an unknown region'}`,
  }))
  const byMember = Map.groupBy(journal.roles, ({ service, region }) => `${service} (${region})`)
  const members = [...byMember].map(([name, changes]) => ({
    name,
    bars: changes.map(({ atNs, role }, index) => ({
      range: between(atNs, changes[index + 1]?.atNs),
      kind: role === 'primary' || role === 'unreachable' ? role : 'member',
      text: role,
    })),
  }))
  const areas = new Set([...siteKeys(journal.collection), ...load.series.map(({ area }) => area)])
  return [
    ...stacked('Faults', faultBars(journal, endS)),
    ...stacked('Commands', commands),
    ...stacked('Outage', journal.mapRow === undefined ? journal.incidents.flatMap(phaseBars) : []),
    ...stacked('Epoch', epochs),
    ...members.sort((a, b) => a.name.localeCompare(b.name)),
    ...[...areas].flatMap((area) => clientLanes(input, area)),
  ]
}
