// The rows and columns of `compare steering`. docs/reference/comparisons.md explains them.
import { sum } from '#harness/report/distribution.ts'
import { formatSteeringTime, steeringCaveats } from '#harness/report/steering.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import type { Recovery, SteeringChange, SteeringTime } from '#protocol/steering/results.ts'
import { populationNames, type SteeringMode, steeringModes } from '#protocol/steering/settings.ts'
import { type Column, type Result, type Row, type Section, type Table, unknown } from './table.ts'

/** @param waitS long enough for the slowest client that recovers at all */
function row(name: string, mode: SteeringMode, waitS: number, settings: object = {}): Row {
  const steering = { mode, 'health-check': { url: '/healthz/shallow' }, ...settings }
  const set = [`topology.steering=${JSON.stringify(steering)}`, `wait=${waitS}s`]
  return { name, topology: 'multi-writer', set, note: `clients have ${waitS} s to leave the region` }
}

/** The event did not occur, or does not exist in this mode. */
const absent: Result = { value: null, text: '-', why: null }
const count = (value: number): Result => ({ value, text: `${value}`, why: null })

/** The value is the upper bound. */
function time(measured: SteeringTime | null): Result {
  if (measured === null) return absent
  if (measured.status === 'unknown') return unknown(measured.reason)
  return {
    value: measured.status === 'measured' ? measured.highMs : null,
    text: formatSteeringTime(measured),
    why: null,
  }
}

/** The time until all affected clients of a population had recovered, and their curve. */
function recovered(change: SteeringChange, population: Recovery['population'], label: string): Result {
  const own = change.recovery.find((each) => each.population === population && each.requests === 'all')
  if (own === undefined) return unknown(`the drill measured no recovery for ${label}`)
  const { all, curve } = own
  // The prediction for a sole population applies to all clients.
  const { prediction } = change.recovery.length === 2 ? change.recovery[1]! : own
  if (all === null) return { ...absent, text: 'unaffected' }
  const recovery = { label, curve, prediction }
  if (all.status !== 'not recovered') return { ...time(all), recovery }
  const why = `${Math.floor(curve.at(-1)?.low ?? 0)} % had recovered after ${formatMs(change.observedMs)}`
  return { value: null, text: 'not recovered', why, recovery }
}

/** `first` is the fault, or the drain that precedes it. */
type Measure = (first: SteeringChange, rowName: string, all: readonly SteeringChange[]) => Result

const column = (key: string, head: string, measure: Measure): Column<Row> => ({
  key,
  head,
  measure({ journals: [{ steering }] }, { name }) {
    const changes = steering?.changes ?? []
    return changes[0] ? measure(changes[0], name, changes) : unknown('the drill has no steering results')
  },
})

const section = (key: string, title: string): Section => ({
  title,
  runbook: `steering-${key}`,
  columns: [
    column(`${key}DetectionMs`, 'detection', ({ detection }) => time(detection)),
    column(`${key}RouteMovedMs`, 'route moved', ({ routeMoved }) => time(routeMoved)),
    column(`${key}RecoveredMs`, key === 'drain' ? 'clients moved' : 'clients recovered', (change, name) =>
      recovered(change, 'all', name),
    ),
    column(`${key}FailedRequests`, 'failed requests', (_first, _name, all) => {
      const counts = all.flatMap(({ failedRequests }) => failedRequests ?? [])
      return counts.length === all.length ? count(sum(counts)) : unknown('operations are missing')
    }),
    column(`${key}BrokenConnections`, 'broken connections', ({ brokenConnections, routeMoved }) => {
      if (routeMoved?.status === 'unknown') return time(routeMoved)
      return brokenConnections === null ? absent : count(brokenConnections)
    }),
  ],
})

const ejection = { 'eject-after': 5 }
/** Nearly equal, so that every population is measured with the same resolution. */
const populations = Object.fromEntries(populationNames.map((name) => [name, name === 'obedient' ? 20 : 16]))

export const steeringTable: Table = {
  name: 'steering',
  description: 'measure how long each steering mode leaves clients on a failed or drained region',
  rows: [
    row('glb', 'glb', 10, ejection),
    row('dns', 'dns', 38),
    row('anycast', 'anycast', 10),
    row('anycast-glb', 'anycast-glb', 10, ejection),
    row('dns-mix', 'dns', 75, { populations }),
  ],
  sections: [
    section('loss', 'Region loss'),
    {
      title: 'Region loss by DNS client population',
      runbook: 'steering-loss',
      rows: ['dns-mix'],
      columns: populationNames.map((name) => column(name, name, (change) => recovered(change, name, name))),
    },
    ...[
      section('freeze', 'Region freeze'),
      section('gray', 'Gray failure: the database hangs, but health checks pass'),
      section('drain', 'Planned drain, then the region is stopped'),
    ].map((each) => ({ ...each, rows: steeringModes })),
  ],
  caveats: ({ journals: [{ topology }] }) => [
    'only the area nearest to the region sends load; a dash means that the event did not occur',
    'failed requests include those at the return of the region, and grow with the wait if clients do not recover',
    ...steeringCaveats(topology),
  ],
}
