// Finds the cases that an earlier map has finished. It reads only their own folders, so the map may have been killed.
import { isDeepStrictEqual } from 'node:util'
import { caseFolder, checkManifest, listCases } from '#record/drill-manifest.ts'
import { listDrillFolders } from '#record/drill-folder.ts'
import { readJournal } from '#report/stored/past-drill.ts'
import { mapRunbookName } from '#plan/map/map-runbook.ts'
import type { MapPlan } from '#schema/journal/map.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { EnvironmentError } from '#util/errors.ts'
import { displayPath } from '#util/files.ts'
import { readRecord } from './recompute.ts'
import type { DrillResult } from './run-drill.ts'

export interface EarlierMap {
  readonly folder: string
  readonly plan: MapPlan
  readonly speed: Runbook['calibration']
  /** By name. A case whose verdict is unknown is not among them. */
  readonly finished: ReadonlyMap<string, DrillResult>
}

async function readIntactCases(mapFolder: string): Promise<readonly DrillResult[]> {
  const cases: DrillResult[] = []
  for (const name of await listCases(mapFolder)) {
    const folder = caseFolder(mapFolder, name)
    const journal = await readJournal(folder)
    if ((await checkManifest(folder)).changed.length === 0) cases.push({ folder, journal })
  }
  return cases
}

/** Returns the latest map of this topology. @throws EnvironmentError if there is none */
export async function findEarlierMap(drillsFolder: string, { file }: Topology): Promise<EarlierMap> {
  for (const folder of await listDrillFolders(drillsFolder, mapRunbookName)) {
    const cases = await readIntactCases(folder)
    if (cases[0] === undefined) continue
    const { runbook } = await readRecord(cases[0].folder)
    if (runbook.map === undefined || runbook.topology.file !== file) continue
    const decided = cases.filter(({ journal }) => journal.interruption === null && journal.verdict !== 'unknown')
    const finished = new Map(decided.map((result) => [result.journal.case!, result]))
    return { folder, plan: runbook.map, speed: runbook.calibration, finished }
  }
  throw new EnvironmentError(`${displayPath(drillsFolder)} has no map of this topology to resume; run without --resume`)
}

/** Cells of different versions must not appear as one map. @throws EnvironmentError */
export function requireSameInputs({ folder, plan }: EarlierMap, current: Pick<MapPlan, 'inputs' | 'saved'>): void {
  if (plan.inputs === current.inputs && isDeepStrictEqual(plan.saved, current.saved)) return
  const changed = plan.inputs === current.inputs ? 'the saved map or --save' : 'the stack, the topology or an option'
  throw new EnvironmentError(
    `cannot resume ${displayPath(folder)}, because ${changed} has changed since; undo that, or run without --resume`,
  )
}
