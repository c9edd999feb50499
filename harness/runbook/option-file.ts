// Loads the YAML file given to a CLI option, either by its built-in name or by its path.
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { LineCounter } from 'yaml'
import { toPrintable } from '#protocol/names.ts'
import { didYouMean } from '#runtime/did-you-mean.ts'
import { formatLocation, sortByLocation } from './locations.ts'
import { type Problem, formatProblem, RunbookInvalid } from './problems.ts'
import { readText, readYaml, toPlain, type YamlKind } from './read-yaml.ts'

export interface OptionFile extends YamlKind {
  readonly option: string
  /** The folder of the built-in files, relative to the package root. */
  readonly folder: string
}

const root = join(import.meta.dirname, '..', '..')

export async function shippedNames({ folder }: Pick<OptionFile, 'folder'>): Promise<readonly string[]> {
  const files = await readdir(join(root, folder))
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
  if (/^[\w-]+$/.test(nameOrPath) && existsSync(join(root, shipped)))
    return { file: shipped, text: await readText(join(root, shipped), kind) }
  if (existsSync(nameOrPath)) return { file: toPrintable(nameOrPath), text: await readText(nameOrPath, kind) }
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
  const stated = toPlain(document, file, kind)
  const problems = problemsIn(stated)
  if (problems.length === 0) return stated
  throw new RunbookInvalid(
    sortByLocation(document, problems).map(
      (problem) => `${formatLocation(file, document, lineCounter, problem)}: ${formatProblem(problem)}`,
    ),
  )
}
