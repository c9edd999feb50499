// Presents `journal.steering` as text and tables.
import type { ResultTable } from '#schema/journal/consistency.ts'
import type { Journal } from '#schema/journal/journal.ts'
import type { Prediction, Recovery, SteeringChange, SteeringTime } from '#schema/steering/results.ts'
import { steeringOf } from '#schema/steering/settings.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { formatCount, formatMs } from '#schema/values.ts'

function formatRange(lowMs: number, highMs: number): string {
  return `${[...new Set([lowMs, highMs].map((ms) => (ms / 1000).toFixed(highMs < 10_000 ? 2 : 1)))].join('-')} s`
}

/** Examples: `1.20-1.45 s`, `not recovered`, `unknown`, and `-` if the time does not apply. */
function formatSteeringTime(time: SteeringTime | null): string {
  return time?.status === 'measured' ? formatRange(time.lowMs, time.highMs) : (time?.status ?? '-')
}

const withReason = (time: SteeringTime | null): string =>
  time?.status === 'unknown' ? `unknown (${time.reason})` : formatSteeringTime(time)

/** The caveats to show with the results of the topology's steering mode. */
export function steeringCaveats(topology: Pick<Topology, 'steering'>): readonly string[] {
  const settings = steeringOf(topology)
  if (settings?.mode.startsWith('anycast'))
    return [
      'This lab has one AS hop. The internet converges more slowly, sometimes over minutes (Labovitz et al., "Delayed Internet Routing Convergence", SIGCOMM 2000).',
    ]
  if (settings?.mode !== 'dns') return []
  const mix = Object.entries(settings.populations).map(([name, percent]) => `${percent} % ${name}`)
  return [`The client mix is an assumption, not a measurement: ${mix.join(', ')}.`]
}

export function recoveryLabel({ population, requests }: Recovery): string {
  return requests === 'all' ? population : `${population} ${requests}`
}

function formatPrediction({ uniform, matches, reason }: Prediction): string {
  const result = matches ? 'within resolution' : `${matches === null ? 'unknown' : 'differs'} (${reason})`
  return `${uniform ? formatRange(uniform.fromMs, uniform.toMs) : 'never'}: ${result}`
}

function describeChange({ kind, detection, routeMoved, lastRequest, recovery, ...counts }: SteeringChange): string {
  const isInUse = lastRequest?.status === 'not recovered'
  const times = {
    'the health checks noticed it': detection,
    'the route moved': routeMoved,
    'the last request reached the region': isInUse ? null : lastRequest,
    'the last client recovered': kind === 'fault' ? recovery[0]?.all : null,
  }
  const clauses = Object.entries(times).flatMap(([event, time]) => {
    if (!time) return []
    if (time.status === 'measured') return `${event} after ${formatSteeringTime(time)}`
    return time.status === 'unknown'
      ? `it is unknown when ${event} (${time.reason})`
      : `the drill ended before ${event}`
  })
  if (isInUse) clauses.push('the region still receives requests')
  const { brokenConnections, failedRequests } = counts
  if (brokenConnections !== null) clauses.push(`${formatCount(brokenConnections, 'connection')} broke`)
  clauses.push(
    `${failedRequests === null ? 'an unknown number of requests' : formatCount(failedRequests, 'request')} failed`,
  )
  return clauses.join('; ')
}

/** One table for each change that has recovery curves. */
export function steeringTables({ steering, topology }: Journal): readonly (ResultTable & SteeringChange)[] {
  const changes = steering?.changes.filter(({ recovery }) => recovery.length > 0) ?? []
  return changes.map((change, index) => {
    const predicted = change.recovery.some(({ prediction }) => prediction) ? ['predicted'] : []
    const caveats = index === 0 ? steeringCaveats(topology) : []
    return {
      ...change,
      title: `Steering (${steering?.mode}): ${change.title}`,
      note: [`Observed for ${formatMs(change.observedMs)}: ${describeChange(change)}.`, ...caveats].join(' '),
      columns: ['clients', 'affected', 'p50', 'p90', 'all', 'resolution', ...predicted],
      rows: change.recovery.map((recovery) => [
        recoveryLabel(recovery),
        `${recovery.affected} of ${recovery.affected + recovery.unaffected}`,
        ...[recovery.p50, recovery.p90, recovery.all].map(withReason),
        recovery.resolutionMs === null ? '-' : formatMs(recovery.resolutionMs),
        ...predicted.map(() => (recovery.prediction ? formatPrediction(recovery.prediction) : '-')),
      ]),
    }
  })
}

/** At most one line, about the first steering change. Faults are skipped in `glb` mode, where the RTO covers them. */
export function summarizeSteering({ steering }: Journal): readonly string[] {
  const change = steering?.changes.find(
    ({ kind, recovery }) => recovery.length > 0 && (kind !== 'fault' || steering.mode !== 'glb'),
  )
  return change ? [`After the ${change.title}, ${describeChange(change)}.`] : []
}
