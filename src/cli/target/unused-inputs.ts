// Names the files near a topology that look like inputs but have no effect, so that no drill silently tests less.
import { existsSync, globSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { loadDefinition } from '#compose/load/definition.ts'
import { isMapping } from '#plan/files/read-yaml.ts'
import { isOneRegionApp, readTopologyFile } from '#plan/runbook/chosen-drills.ts'
import { runbookFolder, topologyName, yamlFilesIn } from '#plan/runbook/project.ts'
import { recoveryPlanName, recoveryPlanNames } from '#plan/runbook/recovery-plan.ts'
import { toPrintable } from '#schema/names.ts'
import { formatFirstFew } from '#schema/values.ts'
import { displayPath } from '#util/files.ts'
import { printNotice } from '../shared.ts'
import { defaultOverridesOf, listedComposeFiles } from './compose-files.ts'

interface UnusedFiles {
  readonly paths: readonly string[]
  readonly remedy: string
}

/** Also matches the suffix that an editor on Windows adds. */
const yamlSuffix = String.raw`\.ya?ml(\.txt)?$`
const maxNamedFiles = 5

/** @param name a regular expression for a name in the folder, in any case */
function findNamed(folder: string, name: string): readonly string[] {
  const pattern = new RegExp(`^${name}`, 'i')
  const names = globSync('*', { cwd: folder }).filter((other) => pattern.test(other))
  return names.toSorted().map((other) => join(folder, other))
}

function findUnusedRunbooks(folder: string): UnusedFiles {
  const used = yamlFilesIn(join(folder, runbookFolder))
  const isYaml = new RegExp(yamlSuffix, 'i')
  const paths = findNamed(folder, 'game[-_]?days?$')
    .flatMap((parent) => globSync('**/*', { cwd: parent }).map((file) => join(parent, file)))
    .filter((path) => isYaml.test(path) && !used.includes(path))
  return {
    paths: paths.toSorted(),
    remedy: `A runbook must be directly in ${runbookFolder}/, and end in .yaml or .yml.`,
  }
}

function findUnusedPlans(folder: string, canHavePlan: boolean): UnusedFiles {
  const plans = findNamed(folder, `recovery[-_ .]?plan${yamlSuffix}`)
  if (!canHavePlan) return { paths: plans, remedy: 'A recovery plan applies only to a generated second region.' }
  const used = recoveryPlanNames.map((name) => join(folder, name))
  return {
    paths: plans.filter((path) => !used.includes(path)),
    remedy: `A recovery plan must be named ${recoveryPlanName}.`,
  }
}

async function findUnusedComposeInputs(
  topologyFile: string,
  overrides: readonly string[],
): Promise<readonly UnusedFiles[]> {
  const { settings, outline } = await loadDefinition(topologyFile, undefined, overrides)
  const main = settings.compose[0]!
  const listed = listedComposeFiles(dirname(main), outline.values)
  const byDefault = listed.length > 0 ? listed : defaultOverridesOf(main)
  const envFiles = outline.values['COMPOSE_ENV_FILES']?.split(',') ?? []
  const otherEnvFiles = [
    resolve(dirname(topologyFile), '.env'),
    ...envFiles.map((file) => resolve(dirname(main), file)),
  ]
  return [
    {
      paths: byDefault.filter((path) => existsSync(path) && !outline.files.some((file) => file.path === path)),
      remedy: `A drill applies only the files under "compose" in ${displayPath(topologyFile)}.`,
    },
    {
      paths: otherEnvFiles.filter((path) => existsSync(path) && !outline.envPaths.includes(path)),
      remedy: `A drill takes its variables from the .env beside ${displayPath(main)}.`,
    },
  ]
}

async function findUnusedInputs(
  topologyFile: string | undefined,
  overrides: readonly string[],
): Promise<readonly UnusedFiles[]> {
  const file = await readTopologyFile(topologyFile)
  const folder = file === undefined ? resolve('.') : dirname(file.path)
  const topologies = {
    paths: findNamed(folder, `firedrill${yamlSuffix}`).filter((path) => path !== join(folder, topologyName)),
    remedy: `A topology must be named ${topologyName}, or be given with --topology.`,
  }
  if (file === undefined) return [topologies]
  const unused = [topologies, findUnusedRunbooks(folder)]
  // A plan beside another topology file may belong to the project's default one.
  if (file.path === join(folder, topologyName) || isOneRegionApp(file))
    unused.push(findUnusedPlans(folder, isOneRegionApp(file)))
  if (isMapping(file.data) && 'compose' in file.data)
    unused.push(...(await findUnusedComposeInputs(file.path, overrides)))
  return unused
}

/**
 * Prints a note for each kind of unused file.
 * @param runbooks the names and paths on the command line
 * @param overrides those with which a running world has loaded the topology
 * @throws RunbookInvalid if the topology is invalid
 */
export async function noteUnusedInputs(
  topologyFile: string | undefined,
  runbooks: readonly string[],
  overrides: readonly string[] = [],
): Promise<void> {
  const stated = [...runbooks, topologyFile ?? []].flat().map((path) => resolve(path))
  const unused = await findUnusedInputs(topologyFile, overrides)
  const isInStatedFolder = (path: string): boolean =>
    stated.includes(dirname(path)) && yamlFilesIn(dirname(path)).includes(path)
  for (const { paths, remedy } of unused) {
    const names = paths.filter((path) => !stated.includes(path) && !isInStatedFolder(path)).map(displayPath)
    const verb = names.length === 1 ? 'is' : 'are'
    if (names.length > 0)
      printNotice(toPrintable(`note: ${formatFirstFew(names, maxNamedFiles)} ${verb} not used. ${remedy}`))
  }
}
