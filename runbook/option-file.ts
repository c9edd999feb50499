// A YAML file that an option names: one that comes with the tool by its name, any other by its path.
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { LineCounter } from 'yaml'
import { printable } from '#protocol/names.ts'
import { placeIn } from './places.ts'
import { type Problem, problemWords, RunbookInvalid } from './problems.ts'
import { readText, readYaml, toPlain, type YamlKind } from './read-yaml.ts'

export interface OptionFile extends YamlKind {
  readonly option: string
  /** Of the checkout: where those are that come with the tool. */
  readonly folder: string
}

const root = join(import.meta.dirname, '..')

export async function shippedNames({ folder }: OptionFile): Promise<readonly string[]> {
  const files = await readdir(join(root, folder))
  return files.filter((file) => file.endsWith('.yaml')).map((file) => basename(file, '.yaml'))
}

/**
 * @returns `file` as it is named in errors
 * @throws RunbookInvalid if there is none, or it can't be read
 */
export async function readNamed(
  nameOrPath: string,
  kind: OptionFile,
): Promise<{ readonly file: string; readonly text: string }> {
  const shipped = `${kind.folder}/${nameOrPath}.yaml`
  if (/^[\w-]+$/.test(nameOrPath) && existsSync(join(root, shipped)))
    return { file: shipped, text: await readText(join(root, shipped), kind) }
  if (existsSync(nameOrPath)) return { file: printable(nameOrPath), text: await readText(nameOrPath, kind) }
  throw new RunbookInvalid([
    `${kind.option}: expected one of ${(await shippedNames(kind)).join(', ')}, or the path of a YAML file, found ${JSON.stringify(nameOrPath)}`,
  ])
}

/**
 * @returns what the text states
 * @throws RunbookInvalid with a line for each problem
 */
export function parseChecked(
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
    problems.map((problem) => `${placeIn(file, document, lineCounter, problem)}: ${problemWords(problem)}`),
  )
}
