// Renders a Markdown report for a pull request or chat: verdict, objectives, phases, data loss and the command line.
import { sanitizeLine } from '#protocol/names.ts'
import type { Journal } from '#protocol/journal.ts'
import { resultTables } from './consistency.ts'
import { type Fact, type ReportTable, textOf, type Value } from './content.ts'
import { lostIds } from './format-metrics.ts'
import { warningsOf } from './measurement-warnings.ts'
import { describeOwnership, capitalize } from './format.ts'
import { objectivesTable, textFacts, textTables } from './results.ts'

const maxIncidents = 50
const maxLostWrites = 10

const marks = { met: '✅', missed: '❌', unknown: '❔', pass: '✅', fail: '❌' } as const

/** Escapes untrusted text so that it cannot break out of a table cell or create markup, a link or a mention. */
function escapeMarkdown(text: string): string {
  return (
    text
      .replaceAll(/\s+/g, ' ')
      .replaceAll(/[\\`*_{}[\]<>#|~]|&(?=\w+;)|:(?=\/\/)|(?<=www)\./gi, (sign) => `\\${sign}`)
      // GitHub finds mentions after it removes backslashes, so they need a zero-width space.
      .replaceAll('@', '@&#8203;')
  )
}

/** At the start of a line, text could also open a list or draw a rule. */
export function escapeParagraph(text: string): string {
  return escapeMarkdown(text)
    .trim()
    .replace(/^[-+=]|(?<=^\d+)[.)](?= )/, (sign) => `\\${sign}`)
}

function cell(value: Value): string {
  if (typeof value === 'object' && 'status' in value) return `${marks[value.status]} ${value.status}`
  return escapeMarkdown(textOf(value))
}

export function markdownTable({ title, note, columns, rows }: ReportTable): readonly string[] {
  if (rows.length === 0) return []
  const grid = [columns, columns.map(() => '---'), ...rows].map((row) => `| ${row.map(cell).join(' | ')} |`)
  return [`**${escapeMarkdown(title)}**`, escapeParagraph(note), '', ...grid, '']
}

function fact({ label, text, lines }: Fact): readonly string[] {
  const head = `**${capitalize(label)}:** ${escapeMarkdown(text)}`
  if (lines === undefined) return [head]
  return [`${head}. Last log lines:`, ...lines.map((line) => `> ${escapeParagraph(line)}  `)]
}

function lines(journal: Journal, changed: readonly string[]): readonly string[] {
  const problems = journal.checks.filter((each) => each.status !== 'pass')
  const lost = lostIds(journal).slice(0, maxLostWrites).join(', ')
  const page = journal.consistency?.linearizability?.visualization
  return [
    `### ${marks[journal.verdict]} ${escapeMarkdown(journal.title)}: ${journal.verdict}`,
    '',
    ...(journal.description === null ? [] : [escapeParagraph(journal.description), '']),
    ...warningsOf(journal, changed).flatMap((warning) => [...fact(warning), '']),
    ...markdownTable(objectivesTable(journal)),
    `**Checks:** ${problems.length === 0 ? `all ${journal.checks.length} passed` : ''}`.trimEnd(),
    ...problems.map((each) => `- ${marks[each.status]} ${escapeMarkdown(each.name)}: ${escapeMarkdown(each.reason)}`),
    '',
    ...fact({ label: 'stack', text: [journal.stack.label, ...describeOwnership(journal)].join('; ') }),
    ...textFacts(journal, Infinity).flatMap(fact),
    ...(lost === '' ? [] : fact({ label: 'first lost writes', text: `${lost} (details in report.html)` })),
    '',
    ...[...textTables(journal, maxIncidents), ...resultTables(journal)].flatMap(markdownTable),
    ...(page ? [`[Porcupine’s visualization of the history](${encodeURIComponent(page)})`, ''] : []),
    ...(journal.command === null ? [] : [`Reproduce: \`${journal.command.replaceAll('`', "'")}\``, '']),
  ]
}

/** @param changed warnings about files that were modified after the drill */
export function renderMarkdown(journal: Journal, changed: readonly string[] = []): string {
  // Two trailing spaces make a Markdown line break.
  return `${lines(journal, changed)
    .map(sanitizeLine)
    .map((line) => (line.startsWith('**') ? `${line}  ` : line))
    .join('\n')
    .trimEnd()}\n`
}
