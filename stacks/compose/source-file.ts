// Reads the user's YAML files in a way that allows errors to name a file and a line.
import { relative } from 'node:path'
import { LineCounter, parse } from 'yaml'
import { formatLocation } from '#harness/runbook/locations.ts'
import { formatProblem, type Problem, RunbookInvalid } from '#harness/runbook/problems.ts'
import { readText, readYaml, type YamlKind } from '#harness/runbook/read-yaml.ts'
import { messageOf } from '#runtime/message-of.ts'

export type Path = Problem['path']
export type Variables = Readonly<Record<string, string | undefined>>

export interface SourceFile {
  /** Absolute. */
  readonly path: string
  /** The contents, with merge keys applied. */
  readonly data: unknown
  /** Formats a problem as `file:line:column: path: message`. */
  describe(problem: Problem): string
}

const kind: YamlKind = { label: 'a compose or topology file', maxAliases: 10_000, allowsCustomTags: true }

/** @throws RunbookInvalid if the file is unreadable or is not YAML */
export async function readSourceFile(path: string): Promise<SourceFile> {
  const shown = displayPath(path)
  const text = await readText(shown, kind)
  const lines = new LineCounter()
  const document = readYaml(shown, text, lines, kind)
  const describe = (problem: Problem): string =>
    `${formatLocation(shown, document, lines, problem)}: ${formatProblem(problem)}`
  try {
    return { path, describe, data: parse(text, { merge: true, maxAliasCount: kind.maxAliases, logLevel: 'error' }) }
  } catch (error) {
    throw new RunbookInvalid([describe({ path: [], message: `invalid YAML: ${messageOf(error)}` })])
  }
}

/** Relative to the working directory if the file is inside it. */
export function displayPath(path: string): string {
  return relative('.', path).startsWith('..') ? path : relative('.', path)
}

/** @throws RunbookInvalid always */
export function reject(file: SourceFile, path: Path, message: string): never {
  throw new RunbookInvalid([file.describe({ path, message })])
}

/**
 * Replaces `${NAME}` and `${NAME:-default}`, as in a compose file. `$$` is a literal dollar sign.
 * @param valueOf returns the replacement, given the variable's value or default, which is undefined if it has neither
 */
export function interpolate(
  text: string,
  variables: Variables,
  valueOf: (value: string | undefined, name: string, offset: number) => string = (value) => value ?? '',
): string {
  return text.replaceAll(
    /\$\$|\$\{(\w+)(?::?-([^}]*)|:?\?[^}]*)?\}/g,
    (_match, name: string | undefined, fallback: string | undefined, offset: number) =>
      name === undefined ? '$' : valueOf(variables[name] || (fallback ?? variables[name]), name, offset),
  )
}
