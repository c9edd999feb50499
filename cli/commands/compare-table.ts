// The commands that fill a comparison table, such as `compare strategies`.
import { randomInt } from 'node:crypto'
import { existsSync, realpathSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { basename, dirname, join, relative, resolve } from 'node:path'
import type { Command } from 'commander'
import { z } from 'zod'
import { worstVerdict } from '#harness/lab/bench/failover.ts'
import { renderTableHtml, renderTableText } from '#harness/lab/compare/render-table.ts'
import { drillsOf, measureRow, type Row, type RowResult, type Table } from '#harness/lab/compare/table.ts'
import { formatFileTimestamp } from '#harness/measure/record/drill-folder.ts'
import { requireRegularFiles } from '#harness/report/past-drill.ts'
import { loadTopology } from '#harness/runbook/topology-file.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'
import { exitCodes, verdicts } from '#protocol/journal.ts'
import { makeFolder } from '#runtime/make-folder.ts'
import { parseJson } from '#runtime/parse-json.ts'
import { checkout } from '#world/host/checkout.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { outOption, type OutOptions } from '../out-option.ts'
import { type PlannedVariant, runVariants } from '../run-variants.ts'
import { integerParser, print, printNotice, worldOption } from '../shared.ts'
import { commandOf } from './run.ts'

interface Options extends OutOptions {
  readonly world: string
  readonly only?: string
  readonly from?: string
  readonly seed?: number
  readonly dryRun?: true
  readonly json?: true
}

export function registerCompareTable(compare: Command, table: Table): void {
  compare
    .command(table.name)
    .description(table.description)
    .addOption(worldOption().default(table.name))
    .option('--only <rows>', `comma-separated rows to run: ${table.rows.map(({ name }) => name).join(', ')}`)
    .option('--from <folder>', 'render an earlier comparison from its drills; with --only, first run those rows again')
    .option('--seed <number>', 'random seed for the load (default: generated)', integerParser('--seed', 0, 2 ** 31 - 1))
    .option('--dry-run', 'validate and list the drills without running them')
    .addOption(outOption())
    .option('--json', 'print the results as JSON')
    .action((_: unknown, command: Command) => compareTable(table, command.optsWithGlobals<Options>()))
}

function rowsToRun({ rows }: Table, { only, from }: Options): readonly Row[] {
  if (only === undefined) return from === undefined ? rows : []
  const [known, names] = [rows.map(({ name }) => name), only.split(/, */)]
  const wrong = names.find((name) => !known.includes(name))
  if (wrong === undefined) return rows.filter(({ name }) => names.includes(name))
  throw new EnvironmentError(`unknown row ${JSON.stringify(wrong)} in --only; choose from ${known.join(', ')}`)
}

/** One batch per world. Each runbook runs for all rows before the next. */
async function plan(table: Table, rows: readonly Row[]): Promise<PlannedVariant[][]> {
  const variants: PlannedVariant[] = []
  for (const runbook of new Set(table.sections.map((each) => each.runbook)))
    for (const row of rows.filter(({ name }) => drillsOf(table, name).has(runbook))) {
      const file = relative('.', join(checkout, 'runbooks', 'compare', `${runbook}.yaml`))
      const options = { set: row.set, canApprove: false, topology: await loadTopology(row.topology) }
      variants.push({ name: row.name, loaded: await loadRunbook(file, options), settings: row, runs: [] })
    }
  return [...Map.groupBy(variants, ({ loaded }) => JSON.stringify(loaded.runbook.topology)).values()]
}

/** Like `realpathSync`, for a path that need not exist. */
function resolveLinks(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(resolveLinks(dirname(path)), basename(path))
}

/** Report paths are stored relative to the folder, so that the results can be moved. */
async function readStored(
  folder: string,
  file: string,
  out: string,
): Promise<readonly Pick<RowResult, 'name' | 'runs'>[]> {
  if (existsSync(folder)) await requireRegularFiles(folder)
  const report = z.string().transform((stored) => {
    const path = resolve(folder, stored)
    const isInside = (root: string): boolean =>
      !relative(resolveLinks(root), resolveLinks(dirname(path))).startsWith('..')
    if ([join(folder, '../..'), out].some(isInside)) return path
    throw new EnvironmentError(
      `${file} refers to ${path}, outside the drills folder; if you trust it, give --out the folder that contains that drill`,
    )
  })
  const run = z.object({ verdict: z.enum(verdicts), notes: z.array(z.string()), report: report.nullable() })
  const schema = z.object({ rows: z.array(z.object({ name: z.string(), runs: z.record(z.string(), run) })) })
  const { data } = schema.safeParse(parseJson(await readFile(file, 'utf8').catch(() => '')))
  if (data) return data.rows
  throw new EnvironmentError(`${file} is missing or invalid; give --from the folder of an earlier comparison's page`)
}

async function compareTable(table: Table, options: Options): Promise<void> {
  const { out, from, seed = randomInt(2 ** 31) } = options
  const folder = resolve(from ?? join(out, table.name, formatFileTimestamp(new Date())))
  const [page, file] = [join(folder, `${table.name}.html`), join(folder, `${table.name}.json`)]
  const stored = from === undefined ? [] : await readStored(folder, file, out)
  const batches = await plan(table, rowsToRun(table, options))
  if (options.dryRun === true) {
    for (const [index, batch] of batches.entries())
      for (const { name, loaded, settings } of batch)
        print(`# world ${index + 1}: ${name}\n${commandOf(loaded, settings, seed)}`)
    return
  }
  const shown = table.rows.filter((row) => [...stored, ...batches.flat()].some(({ name }) => name === row.name))
  let rows: readonly RowResult[] = []
  const save = async (): Promise<void> => {
    rows = await Array.fromAsync(shown, (row) => {
      const runs = { ...stored.find(({ name }) => name === row.name)?.runs }
      for (const variant of batches.flat().filter(({ name }) => name === row.name))
        for (const { verdict, notes, report } of variant.runs) runs[variant.loaded.name] = { verdict, notes, report }
      return measureRow(table, row, runs)
    })
    const portable = (key: string, value: unknown): unknown =>
      key === 'report' && typeof value === 'string' ? relative(folder, value) : value
    makeFolder(folder)
    await writeFile(file, JSON.stringify({ rows }, portable, 2))
    await writeFile(page, renderTableHtml(table, rows, folder))
  }
  try {
    if (batches.length === 0) await save()
    const isFinished =
      batches.length === 0 || (await runVariants({ ...options, kind: table.name, seed }, () => batches, save))
    const all = rows.flatMap(({ name, runs }) =>
      [...drillsOf(table, name).keys()].map((runbook) => runs[runbook] ?? { verdict: 'unknown' as const }),
    )
    process.exitCode = exitCodes[isFinished ? worstVerdict(all) : 'unknown']
  } finally {
    if (rows.length > 0) {
      print(options.json === true ? JSON.stringify({ page, rows }, null, 2) : renderTableText(table, rows))
      printNotice(`report: ${page}`)
    }
  }
}
