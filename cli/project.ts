// A project is a folder with a topology and runbooks, as `init` writes them.
import { existsSync, globSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { orShipped } from '#world/host/checkout.ts'

export const topologyName = 'firedrill.yaml'
export const runbookFolder = 'gamedays'

/** Returns the absolute path of the first of `names` in the folder or else in its nearest ancestor, as Compose does. */
export function findUpwards(start: string, names: readonly string[]): string | undefined {
  const folder = resolve(start)
  const found = names.map((name) => join(folder, name)).find((path) => existsSync(path))
  return found ?? (dirname(folder) === folder ? undefined : findUpwards(dirname(folder), names))
}

/** @param stated the value of `--topology` */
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

/** Empty unless the topology is a project's. */
export function projectRunbooks(topology = ''): readonly string[] {
  return basename(topology) === topologyName ? yamlFilesIn(join(dirname(topology), runbookFolder)) : []
}
