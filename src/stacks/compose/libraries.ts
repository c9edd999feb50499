// Reads the user's own files of advice for client libraries.
import { dirname, parse, resolve } from 'node:path'
import { listWithFailover, nameOf } from '#databases/registry.ts'
import { readSourceFile, RunbookInvalid, type SourceFile } from '#stacks/plugin.ts'
import { type ClientLibraries, type ClientLibrary, clientLibrary } from '#schema/journal/client-library.ts'
import { displayPath, reject } from './source-file.ts'

async function readLibrary(path: string): Promise<ClientLibrary> {
  const file = await readSourceFile(displayPath(path))
  const { data: library } = clientLibrary.safeParse(file.data)
  if (library === undefined)
    throw new RunbookInvalid(file.schemaProblems(clientLibrary).map((problem) => file.describe(problem)))
  const known = listWithFailover().map(nameOf)
  for (const [index, database] of library.databases.entries())
    if (!known.includes(database)) reject(file, ['databases', index], `expected one of ${known.join(', ')}`)
  return library
}

/** @param paths relative to the topology file @throws RunbookInvalid */
export async function readLibraries(topology: SourceFile, paths: readonly string[]): Promise<ClientLibraries> {
  const libraries: Record<string, ClientLibrary> = {}
  for (const path of paths) libraries[parse(path).name] = await readLibrary(resolve(dirname(topology.path), path))
  return libraries
}
