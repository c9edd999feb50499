// Situations that random faults rarely produce: planned moves in a steady state, clock steps and lost store disks.
import { type DataSet, dataSetsOf, portsOf } from '#services/shared/reference/data-set.ts'
import { hasObjectStores } from '#services/shared/reference/hosts.ts'
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import { hasClockLibrary, type ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { SeededRandom } from '#util/random.ts'
import type { FaultOpening, FuzzScript, StepInput } from '#schema/runbook/fuzz.ts'
import type { FuzzScenario } from '#stacks/plugin.ts'
import { hasStandbySize } from '../control/sizes.ts'

const waitFor = (event: 'steady' | 'resynced' | 'failover-complete'): StepInput => ({
  'wait-for': { event, within: '90s' },
  expect: { reached: true },
})

const outcomes = {
  completed: ['completed'],
  refused: ['refused', 'aborted'],
  either: ['completed', 'refused', 'aborted'],
} as const

/** A planned move fails no request, whatever its outcome. */
function switchover({ name }: DataSet, to: Region, outcome: keyof typeof outcomes): StepInput {
  return {
    action: { kind: 'switchover', to, 'data-set': name, outcomes: [...outcomes[outcome]] },
    expect: { failed: 0 },
  }
}

function pickMove(random: SeededRandom, topology: ReferenceTopology): { dataSet: DataSet; standby: Region } {
  const dataSet = random.pick(dataSetsOf(topology))
  return { dataSet, standby: random.pick(dataSet.replicas.filter((region) => region !== dataSet.home)) }
}

function deadApp(random: SeededRandom, topology: ReferenceTopology): FuzzScript {
  const { dataSet, standby } = pickMove(random, topology)
  // A dormant app cannot be killed, but a failover leaves the home region as a standby at full size.
  const isDormant = patterns[topology.pattern].standby?.stopped.includes('app') === true
  const to = isDormant ? dataSet.home : standby
  const regionLoss: readonly StepInput[] = [
    { fault: { id: 'outage', kind: 'power-loss', target: `region ${to}` } },
    waitFor('failover-complete'),
    waitFor('steady'),
    { heal: 'outage' },
    waitFor('resynced'),
  ]
  const kind = random.pick(['container-kill', 'container-pause'] as const)
  const steps: readonly StepInput[] = [
    ...(isDormant ? regionLoss : []),
    { fault: { id: 'app', kind, target: `app.${to}`, background: topology.home !== to || isDormant } },
    waitFor('steady'),
    switchover(dataSet, to, 'refused'),
    { hold: '1s' },
    { heal: 'app' },
    waitFor('resynced'),
    switchover(dataSet, to, 'completed'),
  ]
  return { steps, rollback: [] }
}

/** Short write transactions pass a switchover's checks. The one that finds the drain's lock then stays open. */
const blockLateSql = `DO 'BEGIN FOR attempt IN 1..400 LOOP PERFORM firedrill.begin_write(), pg_sleep(0.4);
PERFORM pg_sleep(180) FROM pg_locks WHERE locktype = ''advisory'' AND mode = ''ExclusiveLock''; ROLLBACK; END LOOP; END'`

function blockedDrain(random: SeededRandom, topology: ReferenceTopology): FuzzScript {
  const { dataSet, standby } = pickMove(random, topology)
  const psql = `psql -XqAt -h /var/run/postgresql -p ${portsOf(dataSet).postgres} -d firedrill`
  const host = `postgres.${dataSet.home}`
  const isLate = random.withProbability(0.5)
  const block = isLate ? `-c ROLLBACK -c "${blockLateSql}"` : "-c 'SELECT pg_sleep(180)'"
  const writer = `PGAPPNAME=blocker ${psql} -U app -c BEGIN -c "SELECT 'blocking' FROM firedrill.begin_write()" ${block}`
  const terminate = `${psql} -U agent -c "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE application_name = 'blocker'"`
  const unblock = { exec: { in: host, command: terminate } }
  // Scaling a third region up and down would take too long.
  const stops = hasStandbySize(topology) ? [] : dataSet.replicas.filter((to) => to !== standby && to !== dataSet.home)
  const steps: readonly StepInput[] = [
    { exec: { in: host, command: `{ ${writer} & } 2>&1 | head -n 1`, expect: { output: 'blocking' } } },
    // The drain can begin between two short transactions.
    switchover(dataSet, standby, isLate ? 'either' : 'refused'),
    unblock,
    switchover(dataSet, standby, 'completed'),
    ...[...stops.slice(0, random.between(0, 1)), dataSet.home].map((to) => switchover(dataSet, to, 'either')),
  ]
  // In a cold standby, the home region's Postgres is dormant if the last move was refused.
  return { steps, rollback: [{ exec: { ...unblock.exec, in: dataSet.place === 0 ? 'primary' : host } }] }
}

function clockStep(random: SeededRandom, topology: ReferenceTopology, sign: '+' | '-'): FaultOpening {
  const site = hasStandbySize(topology) ? topology.home : random.pickFavoring(topology.home, topology.regions)
  // S3 rejects a request that was signed with a clock more than 15 minutes off.
  const sizes = ['5s', '30s', '20m']
  const skew = (target: string): FaultOpening['faults'][number] => ({
    spec: { kind: 'clock-skew', target, by: `${sign}${random.pick(sizes)}`, background: true },
    fromMs: 0,
    lastsMs: random.between(4000, 6000, 500),
  })
  const database = skew(`postgres.${site}, ${random.pick(['gate', 'controller'])}.${site}`)
  const store = skew(`objects.${random.pickFavoring(topology.home, topology.regions)}`)
  return { faults: hasObjectStores(topology) ? [database, store] : [database] }
}

function lostStoreDisk(random: SeededRandom, topology: ReferenceTopology, isCut: boolean): FaultOpening {
  const site = isCut ? topology.home : random.pickFavoring(topology.home, topology.regions)
  // Longer than the archive interval, so that the store has WAL that no other store has.
  const fromMs = isCut ? random.between(3000, 5000, 500) : 0
  const cut = { kind: 'partition', target: `region ${site}`, class: 'objects', clients: 'stay' } as const
  const loss = { kind: 'disk-loss', target: `objects.${site}`, background: !topology.attachments } as const
  return {
    faults: [
      ...(isCut ? [{ spec: { ...cut, background: true }, fromMs: 0, lastsMs: fromMs + 2000 }] : []),
      { spec: loss, fromMs, lastsMs: random.between(1000, 3000, 500) },
    ],
    mayLoseData: topology.attachments,
  }
}

export function referenceScenarios(topology: ReferenceTopology): readonly FuzzScenario[] {
  const withClocks: readonly FuzzScenario[] = [
    { name: 'clock step forward', opening: (random) => clockStep(random, topology, '+') },
    { name: 'clock step back', opening: (random) => clockStep(random, topology, '-') },
  ]
  const withStores: readonly FuzzScenario[] = [
    { name: 'lost store disk', opening: (random) => lostStoreDisk(random, topology, false) },
    { name: 'lost store disk while cut off', opening: (random) => lostStoreDisk(random, topology, true) },
  ]
  return [
    { name: 'move to a dead app', script: (random) => deadApp(random, topology) },
    { name: 'blocked and back-to-back moves', script: (random) => blockedDrain(random, topology) },
    ...(hasClockLibrary(topology) ? withClocks : []),
    ...(hasObjectStores(topology) && topology.disks !== undefined ? withStores : []),
  ]
}
