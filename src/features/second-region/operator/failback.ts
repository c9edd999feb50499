// The operator's failback, one stage at a time, for a person who follows the page.
import type { Instance } from '#compose/topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { regionA, regionB } from '../topology.ts'
import { type CheckScope, type Problems, regionChecks, serviceChecks } from './checks.ts'
import type { RegionOperator } from './operator.ts'
import { instanceIn } from './replicas.ts'
import { readPrimaryRegion, writeStandbyState } from './state.ts'

interface Stage {
  readonly primary: Region
  /** Finds what the earlier stages have left undone. Out of order, a stage could destroy acknowledged writes. */
  findObstacles(scope: CheckScope): Promise<Problems>
  run(operator: RegionOperator, scope: CheckScope): Promise<void>
}

function storesIn({ world }: CheckScope, region: Region): readonly Instance[] {
  return world.topology.secondRegion!.replicated.map((name) => instanceIn(world, region, name))
}

/** The promotion comes before `serve`. It is not a stage, because the page has the database's own script. */
export const failbackStages = {
  rebuild: {
    primary: regionB,
    findObstacles: (scope) => serviceChecks.promoted(scope, storesIn(scope, regionB)),
    run: (operator) => operator.rebuild(regionB, regionA),
  },
  'stop-app': {
    primary: regionB,
    findObstacles: (scope) => regionChecks.replicating(scope, regionA),
    run: (operator) => operator.stopApp(),
  },
  'catch-up': {
    primary: regionB,
    findObstacles: (scope) => regionChecks['app-stopped'](scope, regionB),
    run: (operator) => operator.catchUp(regionB, regionA),
  },
  'stop-stores': {
    primary: regionB,
    findObstacles: (scope) => regionChecks['caught-up'](scope, regionA),
    run: (operator) => operator.stopStores(regionB),
  },
  serve: {
    primary: regionB,
    findObstacles: async (scope) => [
      ...(await regionChecks['caught-up'](scope, regionA)),
      ...(await serviceChecks.stopped(scope, storesIn(scope, regionB))),
      ...(await serviceChecks.promoted(scope, storesIn(scope, regionA))),
    ],
    async run(operator, { world }) {
      await writeStandbyState(world, { hasStandby: false })
      await operator.serveFrom(regionA)
    },
  },
  standby: {
    primary: regionA,
    findObstacles: (scope) => serviceChecks.stopped(scope, storesIn(scope, regionB)),
    run: (operator) => operator.makeStandby(),
  },
} satisfies Record<string, Stage>

export type FailbackStage = keyof typeof failbackStages

/** Returns the reasons why this stage must not run now. */
export async function findObstacles(scope: CheckScope, name: FailbackStage): Promise<Problems> {
  const stage: Stage = failbackStages[name]
  const primary = await readPrimaryRegion(scope.world)
  if (primary !== stage.primary) return [`region ${primary} is the primary`]
  const outages = await regionChecks.reachable(scope)
  return outages.length > 0 ? outages : stage.findObstacles(scope)
}
