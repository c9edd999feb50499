// Finds the user's compose files, as Compose does.
import { existsSync } from 'node:fs'
import { delimiter, dirname, join, resolve } from 'node:path'
import { findUpwards } from '#plan/runbook/project.ts'
import type { Variables } from '#compose/load/source-file.ts'
import { ProjectVariables } from '#compose/load/variables.ts'
import { hostConfig } from '../shared.ts'

/** The names of compose files, in Compose's order of preference. */
const composeNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml']

/** Finds the nearest compose file, but ignores the one in a clone of firedrill, which defines the reference stack. */
export function findComposeFile(folder: string): string | undefined {
  const found = findUpwards(folder, composeNames)
  return found !== undefined && existsSync(join(dirname(found), 'runbooks/runbook.schema.json')) ? undefined : found
}

/** The files in the variable `COMPOSE_FILE`. */
export function listedComposeFiles(folder: string, variables: Variables): readonly string[] {
  const paths = variables['COMPOSE_FILE']?.split(variables['COMPOSE_PATH_SEPARATOR'] || delimiter) ?? []
  return paths.filter(Boolean).map((path) => resolve(folder, path))
}

/** The override files beside a compose file. Compose adds the first of them if it is given no file. */
export function defaultOverridesOf(main: string): readonly string[] {
  const overrides = composeNames.map((name) => join(dirname(main), name.replace('.', '.override.')))
  return overrides.filter((path) => existsSync(path))
}

async function readListedFiles(folder: string): Promise<readonly string[]> {
  const variables = new ProjectVariables(resolve(folder), hostConfig().environment)
  return listedComposeFiles(folder, await variables.read(['COMPOSE_FILE']))
}

/** The main file with its override, or those in `COMPOSE_FILE`. @throws RunbookInvalid */
export async function findComposeFiles(folder: string): Promise<readonly string[]> {
  const listed = await readListedFiles(folder)
  if (listed.length > 0) return listed
  const main = findComposeFile(folder)
  return main === undefined ? [] : [main, ...defaultOverridesOf(main).slice(0, 1)]
}
