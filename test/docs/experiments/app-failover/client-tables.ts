// Generates the tables of docs/clients.md from the result of the experiment `clients`, and from the libraries' advice.
import { caseTable } from '#features/app-failover/cases/table.ts'
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { builtInLibraries } from '#explain/clients/libraries.ts'
import { isOutage } from '#report/content/impacts.ts'
import { type Impact, impacts } from '#schema/journal/rules.ts'
import { changeOf } from '#features/app-failover/advice/remedies.ts'
import { describeMinimum, instructionsOf } from '#features/app-failover/advice/fixes.ts'
import { markdownInstructions } from '#report/ci/markdown.ts'
import type { Remedy } from '#schema/journal/client-library.ts'
import { describeRuns } from '#features/experiments/comparison/content.ts'
import type { CaseOutcome, Result, Series } from '#features/experiments/comparison/result.ts'
import { checkout } from '#world/host/checkout.ts'
import { testedRemedies } from '../../../rigs/app-failover-harm/clients.ts'
import { agreementSection } from '../../../rigs/reality/experiments-agreement.ts'

const libraries = builtInLibraries()

export interface Client {
  readonly id: string
  /** Relative to the checkout. */
  readonly folder: string
  readonly defaults: Series
  readonly advised: Series
}

export function clientsOf({ series }: Result): readonly Client[] {
  return [...Map.groupBy(series, ({ variant }) => variant.split(',')[0]!)].map(([id, clientSeries]) => ({
    id,
    folder: globSync(`examples/clients/*/${id}`, { cwd: checkout })[0]!,
    defaults: clientSeries.find(({ variant }) => variant.endsWith('=defaults'))!,
    advised: clientSeries.find(({ variant }) => variant.endsWith('=advised'))!,
  }))
}

export function readAppFile({ folder }: Client, pattern: string): string {
  return readFileSync(globSync(join(checkout, folder, pattern))[0]!, 'utf8')
}

export const casesOf = ({ runs }: Series): readonly CaseOutcome[] => runs.flatMap(({ cases = [] }) => cases)

function impactsIn(outcomes: readonly CaseOutcome[]): readonly Impact[] {
  return impacts.filter((impact) => outcomes.some((outcome) => outcome.impacts?.includes(impact)))
}

function describeCase(outcomes: readonly CaseOutcome[]): string {
  const hasPassed = outcomes.some(({ status }) => status === 'pass')
  if (outcomes.every(({ status }) => status !== 'fail')) return hasPassed ? '✅' : 'unknown'
  const found = impactsIn(outcomes)
  assert.ok(found.length > 0, `${outcomes[0]!.name} failed without a known impact; read its report`)
  return `${found.some(isOutage) ? '❌' : '⚠️'} ${found.join(', ')}${hasPassed ? ' (sometimes)' : ''}`
}

/** Each completes "Another 2 can …". */
const milderImpacts: Partial<Record<Impact, string>> = {
  slow: 'recover late',
  'missing-data': 'lose data',
  duplicates: 'store duplicates',
  degraded: 'stay degraded',
  hung: 'leave requests hanging',
}

function headlineOf(clients: readonly Client[]): string {
  const failing = clients.map(({ defaults }) => impactsIn(casesOf(defaults))).filter(({ length }) => length > 0)
  const milder = failing.filter((found) => found.every((impact) => impact in milderImpacts))
  const lead = `**With their default settings, ${failing.length - milder.length} of ${clients.length} database clients crash or stay down in at least one emulated failover.**`
  if (milder.length === 0) return lead
  const phrases = new Set(milder.flat().map((impact) => milderImpacts[impact]!))
  return `${lead} Another ${milder.length} can ${[...phrases].join(' or ')}.`
}

function table(columns: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  return [...[columns, columns.map(() => '---'), ...rows].map((cells) => `|${cells.join('|')}|`), '']
}

function survivalTable(result: Result): readonly string[] {
  const clients = clientsOf(result)
  const ran = casesOf(clients[0]!.defaults)
  const names = caseTable.map(({ name }) => name).filter((kind) => ran.some(({ name }) => name.endsWith(kind)))
  const rows = clients.map(({ id, folder, defaults, advised }) => [
    `[${libraries[id]!.name}](../${folder}) ${defaults.facts!['version']}`,
    defaults.facts!['database']!,
    ...names.map((name) => describeCase(casesOf(defaults).filter((outcome) => outcome.name.endsWith(name)))),
    advised.runs.every(({ verdict }) => verdict === 'pass') ? '✅' : describeRuns(advised),
  ])
  return [headlineOf(clients), '', ...table(['Client', 'Database', ...names, 'With the fix'], rows)]
}

function describeRemedy(remedy: Remedy): readonly string[] {
  const { code, ...change } = changeOf(remedy)
  // The page explains the timeouts once.
  const notes = code!.notes.slice(0, remedy.code!.notes.length)
  const versions = Object.entries(remedy.since).map(
    ([name, minimum]) => `This needs ${describeMinimum(name, minimum)}.`,
  )
  const symptoms = remedy.cures.filter((symptom) => symptom !== 'blocking').join(', ')
  const instructions = instructionsOf([{ ...change, code: { ...code!, notes } }], { isPackaged: false })
  return [[`**${symptoms}:**`, change.change, ...versions].join(' '), ...markdownInstructions(instructions)]
}

function describeFixes({ id }: Client): readonly string[] {
  return [`### ${libraries[id]!.name}`, '', ...testedRemedies(id).flatMap(describeRemedy)]
}

/** By the text of their marker. */
export const clientTables: Readonly<Record<string, (result: Result) => readonly string[]>> = {
  'clients survival': survivalTable,
  'clients agreement': agreementSection,
  'clients fixes': (result) => clientsOf(result).flatMap(describeFixes),
}
