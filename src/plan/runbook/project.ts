// A project is a folder with a topology, which can choose built-in runbooks, and any runbooks of its own.
import { existsSync, globSync } from 'node:fs'
import { dirname, join, parse, relative, resolve } from 'node:path'
import { orShipped } from '#world/host/checkout.ts'
import { readChosenDrills } from './chosen-drills.ts'

export const topologyName = 'firedrill.yaml'
export const runbookFolder = 'gamedays'

/** Returns the absolute path of the first of `names` in the folder or else in its nearest ancestor, as Compose does. */
export function findUpwards(start: string, names: readonly string[]): string | undefined {
  const folder = resolve(start)
  const found = names.map((name) => join(folder, name)).find((path) => existsSync(path))
  return found ?? (dirname(folder) === folder ? undefined : findUpwards(dirname(folder), names))
}

/** Returns the path of the topology: `stated`, which is the value of `--topology`, or the nearest firedrill.yaml. */
export function findTopology(stated: string | undefined): string | undefined {
  if (stated !== undefined) return orShipped(stated)
  const found = findUpwards('.', [topologyName])
  return found && relative('.', found)
}

export function yamlFilesIn(folder: string): readonly string[] {
  return globSync('*.{yaml,yml}', { cwd: folder })
    .toSorted()
    .map((file) => join(folder, file))
}

/** The runbooks that a command uses if it names none. @throws RunbookInvalid */
export async function defaultRunbooks(topology = ''): Promise<readonly string[]> {
  const own = existsSync(topology) ? yamlFilesIn(join(dirname(topology), runbookFolder)) : []
  return [...(await readChosenDrills(topology)).map(({ name }) => name), ...own]
}

/**
 * Finds the runbook folder of the project that contains the topology file. If that file is in no project, the search
 * continues in the project of the working directory.
 */
function findRunbookFolder(topologyFile: string | undefined): string | undefined {
  const folderIn = (parent: string): string | undefined =>
    existsSync(join(parent, runbookFolder)) ? relative('.', join(parent, runbookFolder)) || '.' : undefined
  for (const start of [dirname(topologyFile ?? topologyName), '.']) {
    const project = findUpwards(start, [topologyName])
    const folder = folderIn(start) ?? (project && folderIn(dirname(project)))
    if (folder !== undefined || project !== undefined) return folder
  }
  return undefined
}

/**
 * The files of the project's runbooks, by name.
 * @param topologyFile undefined if the topology's file is not known
 */
export function projectRunbooks(topologyFile: string | undefined): ReadonlyMap<string, string> {
  const folder = findRunbookFolder(topologyFile)
  const named = new Map<string, string>()
  for (const file of folder === undefined ? [] : yamlFilesIn(folder)) {
    const { name } = parse(file)
    // The dashboard passes the name to `run`, which must not take it for an option.
    if (!named.has(name) && !name.startsWith('-')) named.set(name, file)
  }
  return named
}
