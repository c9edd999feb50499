// Generates the tables between `<!-- results: NAME [METRIC...] -->` and `<!-- end -->` from docs/results/NAME.json.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { contentOf, tableOf } from '#tools/experiment/content.ts'
import { readResult, type Result } from '#tools/experiment/result.ts'
import { escapeParagraph, markdownTable } from '#harness/report/markdown.ts'
import { checkout } from '#world/host/checkout.ts'
import { clientTables } from './client-tables.ts'

function allTables(result: Result): readonly string[] {
  const { sections, notes } = contentOf(result)
  const tables = sections.flatMap(({ table, conclusions }) => [
    ...markdownTable(table),
    ...conclusions.flatMap((line) => [escapeParagraph(line), '']),
  ])
  const list = notes.map((note) => `- ${escapeParagraph(note)}`)
  return [...tables, '<details><summary>Notes, commit and machine</summary>', '', ...list, '', '</details>', '']
}

function excerpt(result: Result, columns: string[]): readonly string[] {
  const footnotes: string[] = []
  const grid = markdownTable(tableOf(result, { ...result.tables[0]!, columns }, footnotes)).filter((line) =>
    line.startsWith('|'),
  )
  return [
    ...grid.map((line) => line.replaceAll(/ ?\| ?/g, '|')),
    '',
    ...footnotes.map((why, index) => escapeParagraph(`[${index + 1}] ${why}`)),
  ]
}

/** @throws AssertionError if a variant has fewer than `minRuns` runs that name their commit */
export async function withResultTables(page: string, minRuns: number): Promise<string> {
  let filled = page
  for (const [block, opening, request] of page.matchAll(/(<!-- results: (.+) -->)[^]*?<!-- end -->/g)) {
    const [name, ...columns] = request!.split(' ')
    const result = await readResult(join(checkout, 'docs', 'results', `${name}.json`))
    // The clients' tables have verdicts and no times, so one run suffices.
    const needed = name === 'clients' ? 1 : minRuns
    for (const { variant, runs } of result.series) {
      const { length } = runs.filter(({ environment = '' }) => /^firedrill [0-9a-f]{12};/.test(environment))
      assert.ok(length >= needed, `${name}: ${variant} needs ${needed} runs with a commit, but has ${length}`)
    }
    const render = clientTables[request!] ?? (columns.length === 0 ? allTables : excerpt)
    const lines = render(result, columns)
    filled = filled.replace(block, () => [opening, '', ...lines, '<!-- end -->'].join('\n'))
  }
  return filled
}
