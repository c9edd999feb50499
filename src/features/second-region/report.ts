// Presents the recovery plan of a generated second region, and the measurements of its standby.
import type { Journal } from '#schema/journal/journal.ts'
import type { PlanStep, RegionMove, RegionResults } from './results.ts'
import { regionA, regionB } from './topology.ts'
import { formatBytes, formatCount, formatList, formatMs } from '#schema/values.ts'
import { sum } from '#util/distribution.ts'
import type { Fact, ReportTable, Section } from '#report/content/content.ts'
import type { FeatureReport, SummaryRow } from '#extensions/report.ts'
import { backupRows, backupSections } from './backup/report.ts'
import { renderRecoveryPlan } from './failover/page.ts'
import { hasNoMeasurements } from '#report/content/scope.ts'
import { haveWritesArrived } from '#report/content/rules.ts'

const maxNamedRequests = 2
/** The shortest interval of cron, and of most other schedulers. */
const scheduleMs = 60_000

const kindLabels: Readonly<Record<PlanStep['kind'], string>> = {
  detection: 'detection',
  assumed: 'assumed',
  waited: 'waiting',
  overhead: "firedrill's overhead",
  measured: 'measured',
  preparation: 'preparation',
}

const stepsOfKind = ({ steps }: RegionMove, kind: PlanStep['kind']) => steps.filter((step) => step.kind === kind)
const durationOf = (steps: readonly PlanStep[]): number => sum(steps.map(({ fromMs, toMs }) => toMs - fromMs))

/**
 * Splits a failover's outage into the recovery itself and the rest: the detection, the time to decide, the wait for the command, and
 * firedrill's overhead. Undefined if there is nothing to split.
 */
export function describeShares({ regions, incidents }: Journal, incidentId: string | null): string | undefined {
  const move = regions?.moves.find(({ incident }) => incident === incidentId)
  const { restoredMs, periods } = incidents.find(({ id }) => id === incidentId) ?? {}
  const outageMs = periods?.[0]?.toMs ?? restoredMs
  if (move === undefined || !outageMs) return undefined
  const names = {
    detection: 'the detection',
    assumed: 'the assumed time to decide',
    waited: 'the wait for the command',
    overhead: "firedrill's own overhead",
  }
  const shares = Object.entries(names)
    .map(([kind, name]) => ({ name, ms: durationOf(stepsOfKind(move, kind as PlanStep['kind'])) }))
    .filter(({ ms }) => ms > 0)
  const restMs = outageMs - sum(shares.map(({ ms }) => ms))
  if (shares.length === 0 || restMs <= 0) return undefined
  const parts = shares.map(({ name, ms }) => `${name} (${formatMs(ms)})`)
  // A plan may go on after the service is back.
  const [longest] = stepsOfKind(move, 'measured')
    .map((step) => ({ ...step, toMs: Math.min(step.toMs, outageMs) }))
    .toSorted((left, right) => durationOf([right]) - durationOf([left]))
  const detail = longest ? `, including ${formatMs(durationOf([longest]))} for "${longest.title}"` : ''
  return `The recovery itself took ${formatMs(restMs)}${detail}. The rest is ${formatList(parts)}.`
}

function describeLoss(journal: Journal, { incident }: RegionMove): string {
  const [loss] = Object.values(journal.incidents.find(({ id }) => id === incident)?.rpo ?? {})
  if (typeof loss?.lostCount !== 'number') return 'its loss is unknown'
  if (loss.lostCount > 0) return `lost ${formatCount(loss.lostCount, 'acknowledged write')}`
  return haveWritesArrived(journal) ? 'lost no acknowledged write' : 'the database lost no write'
}

function describePlannedMove(journal: Journal, move: RegionMove): string {
  const { command, interruptedMs, steps } = move
  if (steps.some(({ failed }) => failed !== undefined)) return `The ${command} did not finish.`
  if (interruptedMs === null)
    return `The interruption is unknown, because no write succeeded before the ${command}, or none after it.`
  const result = `The ${command} interrupted users for ${formatMs(interruptedMs)}, and ${describeLoss(journal, move)}.`
  const paused = sum(stepsOfKind(move, 'preparation').map(({ unsuccessful }) => unsuccessful ?? 0))
  if (paused === 0) return result
  return `${result} firedrill pauses the stores for their snapshots, and ${formatCount(paused, 'request')} failed during those steps.`
}

function describeLatencies(latencies: RegionResults['latencies']): readonly string[] {
  const pairs = [...Map.groupBy(latencies, ({ request }) => request).values()]
    .filter(({ length }) => length === 2)
    .map((pair) => pair.toSorted((left, right) => left.area.localeCompare(right.area)))
  const extraMs = ([near, far]: (typeof pairs)[number]): number => far!.medianMs - near!.medianMs
  return pairs
    .toSorted((left, right) => extraMs(right) - extraMs(left))
    .slice(0, maxNamedRequests)
    .map(
      ([near, far]) =>
        `The request "${near!.request}" took ${formatMs(far!.medianMs)} in region ${regionB}, against ${formatMs(near!.medianMs)} in region ${regionA}.`,
    )
}

function describeBackground(services: RegionResults['background'], observedMs: number): string {
  if (services.length > 0) {
    const uses = formatList(services.map(({ service, callees }) => `${service} called ${formatList(callees)}`))
    return `In both regions, ${uses} outside any request. Unless that is a health check, a cache refresh or a shared queue, the same work may be done twice.`
  }
  const text = `In ${formatMs(observedMs)} of load, no service was seen working in the background in both regions.`
  if (observedMs >= scheduleMs) return text
  return `${text} To see a job that runs each minute, lengthen the first hold: --set 'method[0].hold=70s'.`
}

function standbyFacts(results: RegionResults): readonly SummaryRow[] {
  const { standby, latencies, snapshotPausesMs } = results
  const facts: SummaryRow[] = []
  if (standby?.length) {
    const memory = formatBytes(sum(standby.map(({ memoryBytes }) => memoryBytes)))
    const text = `Region ${regionB} ran ${formatCount(standby.length, 'container')} with ${memory} of memory.`
    facts.push({ label: 'Standby', text, isOnlyForPass: true })
  }
  if (snapshotPausesMs !== undefined) {
    const times = formatCount(snapshotPausesMs.length, 'time')
    const text = `firedrill paused the services with copied files ${times}, for at most ${formatMs(Math.max(...snapshotPausesMs))}. That is not counted as an outage.`
    facts.push({ label: 'Snapshots', text })
  }
  const slowest = describeLatencies(latencies)
  if (slowest.length > 0) facts.push({ label: 'Latency', text: slowest.join(' ') })
  return [...facts, ...sideEffectFacts(results)]
}

/** The effects of running the app in both regions at once. */
export function sideEffectFacts(results: RegionResults | undefined): readonly Fact[] {
  if (results?.backgroundObservedMs === undefined) return []
  return [{ label: 'Background', text: describeBackground(results.background, results.backgroundObservedMs) }]
}

/** Failovers and switchovers get no row, because the RTO already describes them. */
function regionRows(journal: Journal): readonly SummaryRow[] {
  const { regions, topology, rto } = journal
  if (regions === undefined) return []
  const rows: SummaryRow[] = [{ label: 'Pattern', text: topology.secondRegion!.pattern, isAside: true }]
  const shares = describeShares(journal, rto.incident)
  if (shares !== undefined) rows.push({ label: '', text: shares, explains: 'rto', isInSummary: true })
  if (hasNoMeasurements(journal)) return rows
  const failbacks = regions.moves
    .filter(({ command }) => command === 'failback')
    .map((move): SummaryRow => ({ label: 'Failback', text: describePlannedMove(journal, move), isInSummary: true }))
  return [...rows, ...failbacks, ...standbyFacts(regions)]
}

function moveTable(journal: Journal, move: RegionMove): ReportTable {
  const { command, incident, steps } = move
  const result = command === 'failover' ? describeShares(journal, incident) : describePlannedMove(journal, move)
  const origin = command === 'failover' ? 'the fault' : 'the command'
  return {
    title: `Steps of the ${command}`,
    note: `These steps were executed. Their start is measured from ${origin}. ${result ?? ''}`.trim(),
    columns: ['no.', 'step', 'start', 'took', 'kind of time', 'failed requests'],
    rows: steps.map((step, index) => [
      `${index + 1}.`,
      step.failed === undefined ? step.title : `${step.title}. This step failed: ${step.failed}`,
      { text: formatMs(step.fromMs), why: null },
      { text: formatMs(step.toMs - step.fromMs), why: null },
      kindLabels[step.kind],
      step.unsuccessful ?? 'unknown',
    ]),
  }
}

function latencyTable(latencies: RegionResults['latencies']): ReportTable {
  const areas = [...new Set(latencies.map(({ area }) => area))].toSorted()
  const rows = [...Map.groupBy(latencies, ({ request }) => request)].map(([request, requestLatencies]) => [
    request,
    ...areas.map((area) => {
      const found = requestLatencies.find((latency) => latency.area === area)
      return found ? `${formatMs(found.medianMs)} (${formatCount(found.count, 'request')})` : 'no request'
    }),
  ])
  const note =
    'Each time is the median before the first fault or command. Each area of users is served by its own region.'
  return { title: 'Latency by region', note, columns: ['request', ...areas], rows }
}

function standbyTables({ standby = [], latencies, background }: RegionResults): readonly ReportTable[] {
  return [
    {
      title: `Containers in region ${regionB}`,
      note: 'The memory was measured before the load, and includes the page cache of each container.',
      columns: ['container', 'memory'],
      rows: standby.map(({ service, memoryBytes }) => [service, { text: formatBytes(memoryBytes), why: null }]),
    },
    latencyTable(latencies),
    {
      title: 'Background work in both regions',
      note: 'Only calls to services of the stack before the fault were observed, so a rare job may be missing.',
      columns: ['service', 'called', 'evidence'],
      rows: background.map(({ service, callees, isWorker }) => [
        service,
        formatList(callees),
        isWorker ? 'No request reaches it' : 'The calls did not follow the requests',
      ]),
    },
  ]
}

function regionSections(journal: Journal): readonly Section[] {
  const { regions } = journal
  if (regions === undefined) return []
  const plan = regions.moves.map((move) => moveTable(journal, move))
  return [
    { id: 'recovery-plan', title: 'Moves between the regions', tables: plan, isInSummary: true },
    {
      id: 'second-region',
      title: 'The second region in normal operation',
      facts: standbyFacts(regions),
      tables: standbyTables(regions),
      isInSummary: true,
    },
  ]
}

function limitsOfPass({ topology: { secondRegion } }: Journal): readonly string[] {
  if (secondRegion === undefined || secondRegion.pattern === 'backup' || secondRegion.replicated.length === 0) return []
  return ["The replica was cloned just before the drill, so it has none of the differences of production's."]
}

export const regionReport: FeatureReport = {
  rows: (journal) => [...backupRows(journal), ...regionRows(journal)],
  sections: (journal) => [...backupSections(journal), ...regionSections(journal)],
  limitsOfPass,
  files: [{ name: 'recovery-plan.md', label: 'Plan', render: renderRecoveryPlan }],
}
