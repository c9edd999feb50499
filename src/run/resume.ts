// Finds the cases that an earlier drill has finished. It reads only the folders of the cases, so it also works
// if the earlier command was killed before it wrote its report.
import { hash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { caseFolder, checkManifest, listCases } from '#evidence/drill-manifest.ts'
import { listDrillFolders } from '#evidence/drill-folder.ts'
import { readStoredJournal } from '#report/stored/past-drill.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { EnvironmentError } from '#util/errors.ts'
import { displayPath } from '#util/files.ts'
import { readRecord } from './stored/recompute.ts'
import type { DrillResult } from './run-drill.ts'

export interface EarlierDrill {
  readonly folder: string
  /** The runbook of one of the drill's cases, which has the drill's inputs and calibration. */
  readonly runbook: Runbook
  /** The finished cases, by name. A case whose verdict is unknown is not among them. */
  readonly finished: ReadonlyMap<string, DrillResult>
}

/** The input from which a command has generated a runbook, whose steps then depend on the selection of cases. */
export interface PlanSource {
  /** Its name in a message. */
  readonly label: string
  readonly content: unknown
}

async function readIntactCases(drillFolder: string): Promise<readonly DrillResult[]> {
  const cases: DrillResult[] = []
  for (const name of await listCases(drillFolder)) {
    const folder = caseFolder(drillFolder, name)
    const { journal, isMigrated } = await readStoredJournal(folder)
    // Its cases have the results of other rules, which cannot be combined with today's.
    if (isMigrated) return []
    if ((await checkManifest(folder)).changed.length === 0) cases.push({ folder, journal })
  }
  return cases
}

/** Returns the latest drill of this runbook and topology. @throws EnvironmentError if there is none */
export async function findEarlierDrill(drillsFolder: string, name: string, { file }: Topology): Promise<EarlierDrill> {
  for (const folder of await listDrillFolders(drillsFolder, name)) {
    const cases = await readIntactCases(folder)
    if (cases[0]?.journal.runbook !== name) continue
    const { runbook } = await readRecord(cases[0].folder)
    if (runbook.topology.file !== file) continue
    const decided = cases.filter(({ journal }) => journal.interruption === null && journal.verdict !== 'unknown')
    return { folder, runbook, finished: new Map(decided.map((result) => [result.journal.case!, result])) }
  }
  throw new EnvironmentError(
    `${displayPath(drillsFolder)} has no finished case of ${name} with this topology to resume; run without --resume`,
  )
}

/**
 * Hashes a drill's inputs without its selection of cases, so that it can be continued with other cases. The hash is
 * short, because the inputs include passwords, which a full hash could confirm.
 * @param fingerprint the hash of the world's files, variables and images
 */
export async function hashInputs(
  runbook: Runbook,
  fingerprint: string | undefined,
  source?: PlanSource,
): Promise<string> {
  const { topology, method, load, objectives, 'steady-state-hypothesis': hypothesis } = runbook
  const stack = topology.file === undefined ? topology : [await readFile(topology.file, 'utf8'), topology.overrides]
  const plan = source === undefined ? method : source.content
  return hash('sha256', JSON.stringify([fingerprint, stack, plan, load, objectives, hypothesis])).slice(0, 4)
}

/**
 * Refuses changed inputs, because cases of different versions must not appear as one result. @throws EnvironmentError
 */
export function requireSameInputs({ folder, runbook }: EarlierDrill, inputs: string, source?: PlanSource): void {
  if (runbook.inputs === inputs) return
  const plan = source?.label ?? 'the runbook'
  throw new EnvironmentError(
    `cannot resume ${displayPath(folder)}, because the stack, the topology, ${plan} or an option has changed since; undo that, or run without --resume`,
  )
}
