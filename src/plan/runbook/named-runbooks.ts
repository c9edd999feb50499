// Finds the file of a runbook by its name or path.
import { existsSync } from 'node:fs'
import { basename, join, resolve, sep } from 'node:path'
import { toPrintable } from '#schema/names.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { checkout, firedrill, orShipped } from '#world/host/checkout.ts'
import { RunbookInvalid } from '../files/problems.ts'
import { builtInRunbooks } from './built-in.ts'
import { projectRunbooks } from './project.ts'
import { recoveryPlanNames, requireSavedPlan } from './recovery-plan.ts'
import { type ChosenDrill, isOneRegionApp, readChosenDrills, readTopologyFile } from './chosen-drills.ts'

const shippedFolder = join(checkout, 'runbooks')

export interface LocatedRunbook {
  readonly file: string
  readonly isNamed?: boolean
  /** Set if the topology chooses the runbook. */
  readonly drill?: ChosenDrill
}

/**
 * All runbooks that have a name. The project's come first, and hide built-in ones of the same name.
 * @throws RunbookInvalid if the topology's `drills` are malformed
 */
export async function namedRunbooks(topologyFile: string | undefined): Promise<ReadonlyMap<string, LocatedRunbook>> {
  const builtIn = builtInRunbooks({ isOneRegionApp: isOneRegionApp(await readTopologyFile(topologyFile)) })
  const named = new Map<string, LocatedRunbook>()
  for (const drill of await readChosenDrills(topologyFile))
    named.set(drill.name, { file: builtIn.get(drill.runbook)!, isNamed: true, drill })
  for (const [name, file] of projectRunbooks(topologyFile)) {
    const { drill } = named.get(name) ?? {}
    const message = `${file} has the same name. Rename or remove one of them.`
    if (drill !== undefined) throw new RunbookInvalid([drill.describe({ path: [], message, atKey: true })])
    named.set(name, { file, isNamed: true })
  }
  for (const [name, file] of builtIn) if (!named.has(name)) named.set(name, { file, isNamed: true })
  return named
}

export const isShippedRunbook = (file: string): boolean => resolve(file).startsWith(shippedFolder + sep)

/** @throws RunbookInvalid */
export async function locate(nameOrPath: string, topologyFile: string | undefined): Promise<LocatedRunbook> {
  const named = await namedRunbooks(topologyFile)
  // A recovery plan has no fault of its own, so it is rehearsed with the loss of its region.
  const isPlan = recoveryPlanNames.includes(basename(nameOrPath))
  if (isPlan) requireSavedPlan(nameOrPath, topologyFile)
  const name = isPlan ? 'region-loss' : nameOrPath
  const located = named.get(name) ?? { file: orShipped(nameOrPath) }
  if (existsSync(located.file)) return located
  if (/[/.]/.test(nameOrPath))
    throw new RunbookInvalid([
      `${toPrintable(nameOrPath)}: no such file. Check the path, or run "${firedrill} list" to see the runbooks.`,
    ])
  throw new RunbookInvalid([
    `unknown runbook ${JSON.stringify(nameOrPath)}${didYouMean(nameOrPath, [...named.keys()])}. Run "${firedrill} list" to see the runbooks, or give the path of a YAML file.`,
  ])
}
