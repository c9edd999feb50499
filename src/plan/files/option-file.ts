// Loads the YAML file given to a CLI option, either by its built-in name or by its path.
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { LineCounter } from 'yaml'
import { toPrintable } from '#schema/names.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { checkout, orShipped } from '#world/host/checkout.ts'
import { formatLocation, sortByLocation } from './locations.ts'
import type { Problem } from '#schema/problem.ts'
import { formatProblem, RunbookInvalid } from './problems.ts'
import { readText, readYaml, toPlain, type YamlKind } from './read-yaml.ts'
import { chooseReadings, otherReadingOf } from './scalars.ts'

export interface OptionFile extends YamlKind {
  readonly option: string
  /** The folder of the built-in files, relative to the package root. */
  readonly folder: string
}

export async function shippedNames({ folder }: Pick<OptionFile, 'folder'>): Promise<readonly string[]> {
  const files = await readdir(join(checkout, folder))
  return files.filter((file) => file.endsWith('.yaml')).map((file) => basename(file, '.yaml'))
}

/**
 * @returns the file's display name and its text
 * @throws RunbookInvalid if the file is missing or unreadable
 */
export async function readOptionFile(
  nameOrPath: string,
  kind: OptionFile,
): Promise<{ readonly file: string; readonly text: string }> {
  const shipped = `${kind.folder}/${nameOrPath}.yaml`
  if (/^[\w-]+$/.test(nameOrPath) && existsSync(join(checkout, shipped)))
    return { file: shipped, text: await readText(join(checkout, shipped), kind) }
  const path = orShipped(nameOrPath)
  if (existsSync(path)) return { file: toPrintable(path), text: await readText(path, kind) }
  const names = await shippedNames(kind)
  throw new RunbookInvalid([
    `${kind.option}: ${JSON.stringify(nameOrPath)} was not found${didYouMean(nameOrPath, names)}. Use one of ${names.join(', ')}, or the path of a YAML file.`,
  ])
}

/**
 * Parses YAML and validates it with `problemsIn`.
 * @throws RunbookInvalid with a line for each problem
 */
export function parseAndValidate(
  file: string,
  text: string,
  kind: YamlKind,
  problemsIn: (stated: unknown) => readonly Problem[],
): unknown {
  const lineCounter = new LineCounter()
  const document = readYaml(file, text, lineCounter, kind)
  const stated = chooseReadings(toPlain(document, file, kind), otherReadingOf(document.contents), (data) =>
    problemsIn(data).map(({ path }) => path),
  )
  const problems = problemsIn(stated)
  if (problems.length === 0) return stated
  throw new RunbookInvalid(
    sortByLocation(document, problems).map(
      (problem) => `${formatLocation(file, document, lineCounter, problem)}: ${formatProblem(problem)}`,
    ),
  )
}
