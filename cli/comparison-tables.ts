// The rows and columns of `compare strategies` and `compare caches`. docs/reference/comparisons.md explains them.
import { join, relative } from 'node:path'
import * as cells from '#harness/lab/compare/cells.ts'
import { steeringTable } from '#harness/lab/compare/steering.ts'
import type { Column, Drill, Row, Table } from '#harness/lab/compare/table.ts'
import { medianLatency } from '#harness/lab/compare/variants.ts'
import { distribution } from '#harness/report/distribution.ts'
import { majorityOf, nearestRegion, roundTripMs } from '#protocol/layout.ts'
import type { Area, Site } from '#protocol/sites.ts'
import { checkout, isInstalled } from '#world/host/checkout.ts'

interface Strategy extends Row {
  /** The region that commits a client's write, and the round trips that it needs to its nearest majority. */
  readonly coordinator: 'nearest' | 'leader'
  readonly quorumRounds: number
}

/** The network's part of a write's latency. */
function minimumMs(drill: Drill, { coordinator, quorumRounds }: Strategy, area: Area): number {
  const [{ topology }] = drill.journals
  const region = coordinator === 'leader' ? cells.targetRegion(drill) : nearestRegion(topology, area)
  const distance = (site: Site): number => (site === region ? 0 : roundTripMs(topology, site, region))
  const replicas = topology.regions.map(distance).toSorted((one, other) => one - other)
  return distance(area) + quorumRounds * replicas[majorityOf(topology) - 1]!
}

const column = <R extends Row>(key: string, head: string, measure: Column<R>['measure']): Column<R> => ({
  key,
  head,
  measure,
})

const latencyColumns = <R extends Row>(
  kind: 'read' | 'write',
  minimum?: (drill: Drill, row: R, area: Area) => number,
) =>
  ['near the leader or home', 'second area', 'third area'].map((head, index) =>
    column<R>(`${kind}LatencyMs${index + 1}`, head, (drill, row) => {
      const area = [...cells.areasOn(drill, 'affected'), ...cells.areasOn(drill, 'others')][index]!
      const result = medianLatency(
        drill.journals[0],
        kind,
        drill.operations.filter((each) => each.area === area),
      )
      const suffix = minimum === undefined ? '' : ` (${Math.round(minimum(drill, row, area))})`
      return { ...result, text: `${area} ${result.text}${suffix}` }
    }),
  )

/** Each key receives the same rate in every row, so that contention and conflicts are comparable. */
const load = (rate: number): string[] => [`load.rate=${rate}/s`, `load.keys=${2 * rate}`]
const example = (name: string): string =>
  relative('.', join(checkout, isInstalled ? '..' : '', 'examples', name, 'topology.yaml'))

/** Batching would add staleness that belongs to neither a strategy nor a cache. */
const shortBatches = 'topology.batch-interval=20ms'

function multiWriter(name: string, workload: string): Strategy {
  const set = [...load(60), `load.workload=${workload}`, shortBatches]
  return { name, topology: 'multi-writer', set, coordinator: 'nearest', quorumRounds: 0 }
}

const cassandra = (level: string, quorumRounds: number, set = load(60)): Strategy => ({
  name: `cassandra-${level.toLowerCase().replace('_', '-')}`,
  topology: example('cassandra'),
  // A replica that missed both a write and its hint differs until a repair. The table reports this instead of failing.
  set: [...set, `load.consistency=${level}`, 'objectives.anomalies={ diverged-keys: 10000 }'],
  coordinator: 'nearest',
  quorumRounds,
})

const rpoCaveat = ({ quorumRounds }: Strategy): string | null =>
  quorumRounds > 0
    ? null
    : 'this depends on the region returning with its disks; otherwise its unreplicated writes are lost'

const strategies: Table<Strategy> = {
  name: 'strategies',
  description: 'measure the latency, availability and anomalies of each multi-region write strategy',
  rows: [
    {
      name: 'region-pinned',
      topology: 'standard',
      set: [...load(45), 'topology.pattern=active-active'],
      coordinator: 'nearest',
      quorumRounds: 1,
      note: 'each area uses only the data set of its own region, which commits to a quorum',
    },
    multiWriter('lww', 'register'),
    multiWriter('crdt-counter', 'counter'),
    multiWriter('crdt-or-set', 'or-set'),
    { name: 'quorum-postgres', topology: 'standard', set: load(60), coordinator: 'leader', quorumRounds: 1 },
    { name: 'etcd', topology: example('etcd'), set: load(60), coordinator: 'leader', quorumRounds: 1 },
    cassandra('LOCAL_ONE', 0),
    cassandra('QUORUM', 1),
    // Paxos without a leader needs a prepare and an accept round, and contended rounds time out even without a fault.
    cassandra('SERIAL', 2, [...load(30), "steady-state-hypothesis={ success-rate: '>= 80%', p99: '<= 2500ms' }"]),
  ],
  sections: [
    {
      title: 'Healthy: write latency p50 (physical minimum in ms)',
      runbook: 'minority-partition',
      columns: latencyColumns('write', minimumMs),
    },
    {
      title: '30 s partition: availability',
      runbook: 'minority-partition',
      columns: [
        column('minorityWrites', 'minority writes', (drill) => cells.availability(drill, 'affected', 'write')),
        column('minorityReads', 'minority reads', (drill) => cells.availability(drill, 'affected', 'read')),
        column('majorityWrites', 'majority writes', (drill) => cells.availability(drill, 'others', 'write')),
        column('majorityReads', 'majority reads', (drill) => cells.availability(drill, 'others', 'read')),
      ],
    },
    {
      title: '30 s partition: consistency observed in this drill, which is not a guarantee',
      runbook: 'minority-partition',
      columns: [
        column('lostUpdates', 'lost updates', cells.anomalies('lost-updates', 'writes')),
        column('staleReads', 'stale reads', cells.anomalies('stale-reads', 'reads')),
        column('anomalyRate', 'per 1,000 ops', cells.anomalyRate),
        column('convergenceMs', 'time to converge', cells.convergence),
        column('linearizable', 'linearizable', cells.linearizable),
      ],
    },
    {
      title: "Loss of the leader's or home region",
      runbook: 'region-outage',
      columns: [
        column('nearRtoMs', 'RTO, its clients', (drill) => cells.rto(drill, 'affected')),
        column('otherRtoMs', 'RTO, other clients', (drill) => cells.rto(drill, 'others')),
        column<Strategy>('lostWrites', 'RPO, lost writes', (drill, row) => cells.rpo(drill, rpoCaveat(row))),
        column('divergedKeys', 'diverged keys', (drill) =>
          drill.load.consistency === 'SERIAL'
            ? { value: null, text: 'n/a', why: 'final reads use SERIAL, which does not compare the replicas' }
            : cells.anomalies('diverged-keys')(drill),
        ),
      ],
    },
  ],
  plot: {
    xTitle: 'Write latency p50',
    yTitle: 'Lost updates and stale reads per 1,000 successful operations',
    minMs: 1,
    caption:
      'Each point is the median client area, with a whisker from the fastest to the slowest. Only proven anomalies of the partition drill count.',
    point(all) {
      const ms = distribution(latencyColumns('write').map(({ key }) => all[key]!.value))
      const { value } = all['anomalyRate']!
      return ms === null || value === null ? null : { ms, value }
    },
  },
}

const staleness = (key: string, title: string, runbook: string): Table['sections'][number] => ({
  title,
  runbook,
  columns: [
    column(`${key}StaleReads`, 'stale reads', cells.anomalies('stale-reads', 'reads')),
    column(`${key}MedianAgeMs`, 'median age', cells.staleAge('median')),
    column(`${key}MaxAgeMs`, 'maximum age', cells.staleAge('max')),
  ],
})

const caches: Table = {
  name: 'caches',
  description: 'measure the stale reads and read latency of each cache mode',
  rows: ['ttl', 'invalidate', 'hierarchical'].map((name) => ({
    name,
    topology: 'multi-writer',
    set: [
      `topology.cache=${name}`,
      'topology.cache-ttl=5s',
      shortBatches,
      'load.rate=90/s',
      'load.reads=0.9',
      'load.keys=16',
    ],
    note: 'cache entries expire after 5 s',
  })),
  sections: [
    { title: 'Healthy: read latency p50', runbook: 'no-fault', columns: latencyColumns('read') },
    staleness('healthy', 'Healthy', 'no-fault'),
    staleness('lag', 'Replication to and from the home region delayed by 500 ms', 'delayed-replication'),
    staleness('outage', 'Loss and return of the home region', 'region-outage'),
  ],
}

export const comparisonTables: readonly Table[] = [strategies, caches, steeringTable]
