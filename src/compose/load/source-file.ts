// Paths, errors and variables in the user's YAML files.
import type { Problem } from '#schema/problem.ts'
import { RunbookInvalid } from '#plan/files/problems.ts'
import type { SourceFile } from '#plan/files/source-file.ts'

export { displayPath } from '#util/files.ts'

export type Path = Problem['path']
export type Variables = Readonly<Record<string, string | undefined>>

/** @throws RunbookInvalid always */
export function reject(file: SourceFile, path: Path, message: string): never {
  throw new RunbookInvalid([file.describe({ path, message })])
}

/**
 * Replaces `${NAME}`, `${NAME:-default}` and `${NAME-default}`, as in a compose file. `$$` is a literal dollar sign.
 * @param valueOf returns the replacement, given the variable's value or default, which is undefined if it has neither
 */
export function interpolate(
  text: string,
  variables: Variables,
  valueOf: (value: string | undefined, name: string, offset: number) => string = (value) => value ?? '',
): string {
  return text.replaceAll(
    /\$\$|\$\{(\w+)(?:(:?)-([^}]*)|:?\?[^}]*)?\}/g,
    (_match, name: string | undefined, colon: string | undefined, fallback: string | undefined, offset: number) => {
      if (name === undefined) return '$'
      const value = variables[name]
      const usesFallback = value === undefined || (value === '' && colon === ':')
      return valueOf(usesFallback ? fallback : value, name, offset)
    },
  )
}

/** The names of the variables that a text refers to, as `$NAME` or `${NAME}`. */
export function referencesIn(text: string): readonly string[] {
  return [...text.matchAll(/\$\$|\$\{?(\w+)/g)].flatMap(([, name]) => name ?? [])
}

/** Rewrites `$NAME` as `${NAME}`. */
export function withBraces(text: string): string {
  return text.replaceAll(/\$(\$|\w+)/g, (all, name) => (name === '$' ? all : `\${${name}}`))
}
