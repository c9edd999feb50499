// A comparison table as data: the rows run the same drills, and each column computes a cell from one of them.
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { z } from 'zod'
import type { Curve } from '#harness/report/curve-chart.ts'
import { dataSetFolder, operationsOf, readJournal } from '#harness/report/past-drill.ts'
import type { Axes, Point } from '#harness/report/scatter.ts'
import { formatMs } from '#harness/runbook/objectives.ts'
import type { Journal } from '#protocol/journal.ts'
import { areasOf } from '#protocol/layout.ts'
import type { Operation } from '#protocol/operation.ts'
import { messageOf } from '#runtime/message-of.ts'
import { placement } from './render.ts'
import type { Metric, VariantRun } from './variants.ts'

const recordedLoad = z.object({
  workload: z.string(),
  rate: z.number(),
  reads: z.number(),
  keys: z.number().optional(),
  consistency: z.string().optional(),
  timeout: z.number(),
})

/** A stored drill. `journals` has one entry per data set; the operations and the load are those of all data sets. */
export interface Drill {
  readonly journals: readonly [Journal, ...Journal[]]
  readonly operations: readonly Operation[]
  readonly load: z.infer<typeof recordedLoad>
}

export const unknown = (why: string): Metric => ({ value: null, text: 'unknown', why })

/** `topology` and `set` are as in `firedrill run`. Rows with the same topology share a world. */
export type Row = Readonly<{ name: string; topology: string; set: readonly string[]; note?: string }>

/** The recovery curves of a section's cells share one chart. */
export type Result = Metric & { readonly recovery?: Curve }

export interface Column<R extends Row> {
  readonly key: string
  readonly head: string
  measure(drill: Drill, row: R): Result
}

export interface Section<R extends Row = Row> {
  readonly title: string
  /** Names a file in runbooks/compare/. */
  readonly runbook: string
  readonly columns: readonly Column<R>[]
  /** By default, all rows. */
  readonly rows?: readonly string[]
}

export const hasRow = ({ rows }: Pick<Section, 'rows'>, name: string): boolean => rows?.includes(name) ?? true

/** The sections that a row appears in, by runbook. */
export function drillsOf<R extends Row>({ sections }: Table<R>, name: string): Map<string, Section<R>[]> {
  const own = sections.filter((each) => hasRow(each, name))
  return Map.groupBy(own, ({ runbook }) => runbook)
}

export interface Table<R extends Row = Row> {
  readonly name: string
  readonly description: string
  readonly rows: readonly R[]
  readonly sections: readonly Section<R>[]
  readonly caveats?: (drill: Drill) => readonly string[]
  readonly plot?: Axes & { readonly caption: string; point(cells: RowResult['cells']): Omit<Point, 'label'> | null }
}

export interface RowResult {
  readonly name: string
  readonly notes: readonly string[]
  /** By runbook. */
  readonly runs: Readonly<Record<string, Pick<VariantRun, 'verdict' | 'notes' | 'report'>>>
  /** By column key. */
  readonly cells: Readonly<Record<string, Result & Pick<VariantRun, 'report'>>>
}

/** @throws Error if a file is unreadable, or the drill ended before its fault had lasted as planned */
async function readDrill(folder: string): Promise<Drill> {
  const first = await readJournal(folder)
  const isHealed = first.steps.some(({ kind, failed }) => kind === 'heal' && failed === null)
  if (first.interruption !== null && !isHealed) throw new Error(first.interruption)
  if (first.faults.some(({ endedNs }) => endedNs !== null)) throw new Error('the fault ended prematurely')
  const others = Object.keys(first.dataSets ?? {})
    .slice(1)
    .map((name) => dataSetFolder(folder, name))
  // Read the journals first, because that rejects links among the other files.
  const journals = await Promise.all(others.map(readJournal))
  const parts = await Array.fromAsync([folder, ...others], async (each) => ({
    load: recordedLoad.parse(JSON.parse(await readFile(join(each, 'record.json'), 'utf8')).runbook.load),
    operations: await Array.fromAsync(operationsOf(each)),
  }))
  return {
    journals: [first, ...journals],
    operations: parts.flatMap(({ operations }) => operations.filter(({ probe }) => !probe)),
    load: { ...parts[0]!.load, rate: parts.reduce((sum, { load }) => sum + load.rate, 0) },
  }
}

function conditionsOf({ journals: [{ topology, thresholds }], load }: Drill): string[] {
  const keys = load.keys === undefined ? '' : ` on ${load.keys} keys`
  return [
    `load: ${load.workload} at ${Math.round(load.rate)}/s${keys}, ${Math.round(load.reads * 100)} % reads`,
    `clients: ${placement(topology, areasOf(topology))}`,
    `service counts as restored at ${thresholds.successRate * 100} % success and a p99 of ${formatMs(thresholds.p99Ms)}`,
  ]
}

/** Computes a row from its stored drills. The cells of a missing or unusable drill are unknown. */
export async function measureRow<R extends Row>(table: Table<R>, row: R, runs: RowResult['runs']): Promise<RowResult> {
  const cells: Record<string, RowResult['cells'][string]> = {}
  const notes = new Set(row.note === undefined ? [] : [row.note])
  for (const [runbook, sections] of drillsOf(table, row.name)) {
    const { report, notes: problems } = runs[runbook] ?? { report: null, notes: ['the drill has not run'] }
    const drill = report === null ? problems.join('; ') : await readDrill(dirname(report)).catch(messageOf)
    for (const column of sections.flatMap(({ columns }) => columns))
      cells[column.key] = { ...(typeof drill === 'string' ? unknown(drill) : column.measure(drill, row)), report }
    if (typeof drill === 'string') continue
    for (const note of table.caveats?.(drill) ?? []) notes.add(note)
    for (const note of [...conditionsOf(drill), ...problems.map((each) => `${runbook}: ${each}`)]) notes.add(note)
  }
  return { name: row.name, notes: [...notes], runs, cells }
}
