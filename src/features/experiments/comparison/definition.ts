// The definition of an experiment: a YAML file, or its equivalent from the options of `run`.
import { existsSync } from 'node:fs'
import { dirname, parse, relative, resolve } from 'node:path'
import { z } from 'zod'
import { type OptionFile, parseAndValidate, readOptionFile } from '#plan/files/option-file.ts'
import { problemsOf } from '#plan/files/problems.ts'
import { lineOfText } from '#schema/names.ts'
import { checkout } from '#world/host/checkout.ts'
import { metrics } from './metrics.ts'
import { maxRuns } from './statistics.ts'

export const metricName = z.enum(Object.keys(metrics))
export const defaultColumns = ['rto', 'first-write', 'rpo', 'lost-writes']

/** Numbers and booleans are left out, so that the YAML reader supplies their text. */
const settingValue = z
  .json()
  .refine((value) => typeof value === 'string' || typeof value === 'object')
  .transform((value) => (typeof value === 'string' ? value : JSON.stringify(value)))
/** A mapping, converted to the `KEY=VALUE` form of `--set`. */
const settings = z
  .record(z.string(), settingValue)
  .default({})
  .transform((values): string[] => Object.entries(values).map((entry) => entry.join('=')))

const variant = z.strictObject({
  name: lineOfText,
  topology: z.string().optional(),
  set: settings,
  note: z.string().optional(),
  /** Values that the author assumes, by column name. The report shows them in a separate table of assumptions. */
  facts: z.record(z.string(), settingValue).optional(),
  'write-path': z
    .strictObject({ coordinator: z.enum(['nearest', 'leader']), 'quorum-rounds': z.int().min(0) })
    .optional(),
})
export type Variant = z.infer<typeof variant>

export const table = z.strictObject({
  title: lineOfText.optional(),
  runbook: z.string(),
  /** The variants that the table shows. By default, it shows all. */
  variants: z.array(z.string()).min(1).optional(),
  /**
   * The metrics to show. The first one is also plotted, and tested for significant differences between the variants.
   */
  columns: z.array(metricName).min(1).default(defaultColumns),
})
export type Table = z.infer<typeof table>

/**
 * The axes of a scatter chart of the first table's runs. If `label` names a metric, its median is shown after each
 * variant's name.
 */
export const scatter = z.strictObject({ x: metricName, y: metricName, label: metricName.optional() })

export const experimentFile = z.strictObject({
  title: lineOfText,
  runs: z.int().min(1).max(maxRuns).default(1),
  topology: z.string().optional(),
  set: settings,
  variants: z.array(variant).default([]),
  vary: z.record(z.string(), z.array(settingValue).min(1)).default({}),
  tables: z.array(table).min(1),
  scatter: scatter.optional(),
  notes: z.array(z.string()).default([]),
})
export type Definition = z.infer<typeof experimentFile> & { name: string; ignoresSavedPlan?: boolean }

const kind: OptionFile = {
  label: 'an experiment',
  option: 'compare',
  folder: 'examples/experiments',
  maxAliases: 100,
  allowsCustomTags: false,
}

/**
 * Resolves a path relative to the experiment or else to firedrill, so that a copy of a built-in experiment works
 * anywhere.
 */
export function locate(nameOrPath: string, folder: string): string {
  if (!/[/.]/.test(nameOrPath)) return nameOrPath
  const paths = [folder, checkout].map((root) => resolve(root, nameOrPath))
  return relative('.', paths.find((path) => existsSync(path)) ?? paths[0]!)
}

/**
 * @param nameOrPath a built-in name (`patterns`) or the path of a YAML file
 * @throws RunbookInvalid with a line for each problem
 */
export async function loadDefinition(nameOrPath: string): Promise<Definition> {
  const { file, text } = await readOptionFile(nameOrPath, kind)
  const stated = parseAndValidate(file, text, kind, (plain) => {
    const { data, error } = experimentFile.safeParse(plain)
    if (error) return problemsOf(experimentFile, plain)
    return data.tables.flatMap(({ variants = [] }, index) =>
      variants
        .filter((wanted) => !data.variants.some(({ name }) => name === wanted))
        .map((wanted) => ({
          path: ['tables', index, 'variants'],
          message: `there is no variant ${wanted}. Define or remove it.`,
        })),
    )
  })
  const definition = experimentFile.parse(stated)
  for (const owner of [definition, ...definition.variants]) owner.topology &&= locate(owner.topology, dirname(file))
  for (const table of definition.tables) table.runbook = locate(table.runbook, dirname(file))
  return { ...definition, name: parse(file).name }
}
