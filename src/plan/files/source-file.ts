// Reads a stack's compose and topology files. It keeps the origin of each value, so that an error can name the file and
// the line, or the `--set` option.
import { resolve } from 'node:path'
import { LineCounter } from 'yaml'
import type { z } from 'zod'
import type { TopologySettings } from '#schema/topology/topology.ts'
import type { Problem, SchemaProblem } from '#schema/problem.ts'
import { applyOverride, effectiveOverrides, parseOverride } from '../topology/topology-overrides.ts'
import { formatLocation, offsetOf } from './locations.ts'
import { formatProblem, problemsOf } from './problems.ts'
import { readText, readYaml, toPlain, type YamlKind } from './read-yaml.ts'
import { checkWith, chooseReadings, otherReadingOf } from './scalars.ts'

interface Override {
  readonly path: readonly string[]
  readonly text: string
  /** The settings that this override alone would give. */
  readonly settings: TopologySettings
}

export interface SourceFile {
  /** The file's absolute path. */
  readonly path: string
  /** The contents, with merge keys and overrides applied. */
  readonly data: unknown
  readonly overrides: readonly Override[]
  /** The value for `Topology.overrides`. */
  readonly effectiveOverrides: readonly string[]
  /** The `data` in which each scalar with two readings, such as 16.10, has the one that the schema wants. */
  dataFor(schema: z.ZodType): unknown
  schemaProblems(schema: z.ZodType): readonly SchemaProblem[]
  /** The comment lines directly above a key, joined. */
  commentAbove(path: Problem['path']): string
  /** Formats a problem as `file:line:column: path: message`. */
  describe(problem: Problem): string
}

const kind: YamlKind = { label: 'a compose or topology file', maxAliases: 10_000, allowsCustomTags: true }

/**
 * @param file the path as errors should show it
 * @param options `--set` options, as `KEY[.path]=value`
 * @throws RunbookInvalid if the file is unreadable or is not YAML
 */
export async function readSourceFile(file: string, options: readonly string[] = []): Promise<SourceFile> {
  const text = await readText(file, kind)
  const lines = new LineCounter()
  const document = readYaml(file, text, lines, kind)
  const overrides = options.map((option) => ({ ...parseOverride(option), settings: applyOverride({}, option) }))
  const describe = (problem: Problem): string => {
    const isCause = ({ path }: Override): boolean => path.every((key, at) => key === (problem.path[at] ?? key))
    if (problem.path.length > 0 && overrides.some(isCause)) return `--set ${formatProblem(problem)}`
    return `${formatLocation(file, document, lines, problem)}: ${formatProblem(problem)}`
  }
  let data = toPlain(document, file, kind)
  let otherReading = otherReadingOf(document.contents)
  for (const option of options) {
    data = applyOverride({ ...(data as object) }, option)
    otherReading = applyOverride({ ...(otherReading as object) }, option, otherReadingOf)
  }
  return {
    path: resolve(file),
    data,
    overrides,
    effectiveOverrides: effectiveOverrides(options),
    // A caller may copy this object with other data.
    dataFor(this: SourceFile, schema) {
      return chooseReadings(this.data, otherReading, checkWith(schema))
    },
    schemaProblems(this: SourceFile, schema) {
      return problemsOf(schema, this.dataFor(schema))
    },
    commentAbove(path) {
      const above = text
        .slice(0, offsetOf(document, { path, atKey: true }))
        .split('\n')
        .slice(0, -1)
      const comments = above.slice(above.findLastIndex((line) => !/^\s*#/.test(line)) + 1)
      return comments.map((line) => line.replace('#', '').trim()).join(' ')
    },
    describe,
  }
}
