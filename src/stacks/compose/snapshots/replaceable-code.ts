// With `setup-inputs`, the user states which files determine the data. An edit of an app's other files keeps the snapshot.
import { hash } from 'node:crypto'
import { globSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { ResetSupport } from '#stacks/plugin.ts'
import { targetName } from '#schema/topology/service.ts'
import type { Definition } from '../definition.ts'
import { fileVersion, isResultsFolder, listFiles } from '../host-files.ts'
import type { Images } from '../project.ts'
import { reject } from '../source-file.ts'

/** @throws RunbookInvalid if a pattern matches nothing, because a typing error would hide every new migration */
export function listSetupInputs({ file, settings }: Definition): readonly string[] {
  const cwd = resolve(dirname(file.path))
  return (settings['setup-inputs'] ?? []).flatMap((pattern, index) => {
    const matches = globSync(pattern, { cwd })
    if (matches.length === 0)
      reject(file, ['setup-inputs', index], 'no file matches this pattern. Paths are relative to the topology file.')
    return matches.map((match) => resolve(cwd, match))
  })
}

/** @param otherInputs all inputs of the world except the images of its services */
export function replaceableCodeOf(
  definition: Definition,
  images: Images['services'],
  otherInputs: unknown,
): ResetSupport['code'] {
  if (definition.settings['setup-inputs'] === undefined) return undefined
  const files = listSetupInputs(definition).flatMap((path) => [...listFiles(path, isResultsFolder)])
  const { instances } = definition.topology
  const programs = instances.filter(({ role, isAppOrProxy }) => role === 'job' || isAppOrProxy)
  const fixed = Object.entries(images).map(([name, { settings, contents }]) =>
    programs.some(({ source }) => source === name) ? settings : contents,
  )
  const apps = programs.filter(({ role }) => role !== 'job')
  return {
    dataInputs: hash('sha256', JSON.stringify([otherInputs, fixed, files.map(fileVersion).toSorted()])),
    images: Object.fromEntries(apps.map((app) => [targetName(app), images[app.source]!.contents])),
  }
}
