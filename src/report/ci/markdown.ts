// Renders a Markdown report for a pull request, a chat or a wiki.
import type { IntegrityResult } from '#evidence/drill-manifest.ts'
import { sanitizeLine } from '#schema/names.ts'
import type { Journal } from '#schema/journal/journal.ts'
import {
  codeLines,
  type Fact,
  type ReportTable,
  type Section,
  type Instructions,
  introduceCode,
  serverHeading,
  textOf,
  type Value,
} from '../content/content.ts'
import type { DiagnosisSummary } from '../content/diagnosis.ts'
import { sectionsOf } from '../content/sections.ts'
import { journalForSummary, type SummaryOptions } from '../terminal/summary-options.ts'
import { testRecord } from '../test-record.ts'
import { countWeaknesses, overviewOf, statusOf, weaknessesOf } from '../overview.ts'

const marks = { pass: '✅', fail: '❌', unknown: '❔', 'not-applicable': '➖', warning: '⚠️', error: '❗' } as const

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

/** Escapes a paragraph, whose first characters could also open a list or draw a rule. */
export function escapeParagraph(text: string): string {
  return escapeLineStart(escapeMarkdown(text))
}

/** Keeps a line that is otherwise escaped from becoming a list item, a heading's underline or a code block. */
export function escapeLineStart(line: string): string {
  return line.trim().replace(/^[-+=]|(?<=^\d+)[.)](?= )/, (sign) => `\\${sign}`)
}

export function escapeAroundCode(text: string): string {
  return text
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 === 0 ? escapeMarkdown(part) : `\`${part}\``))
    .join('')
}

const headingLines = (text: string): readonly string[] => [`#### ${escapeMarkdown(text)}`, '']

function cell(value: Value): string {
  if (typeof value === 'object' && 'status' in value) return `${marks[value.status]} ${textOf(value)}`
  return escapeMarkdown(textOf(value))
}

export function markdownTable({ title, note, columns, rows }: ReportTable): readonly string[] {
  if (rows.length === 0) return []
  const grid = [columns, columns.map(() => '---'), ...rows].map((row) => `| ${row.map(cell).join(' | ')} |`)
  return [...headingLines(title), escapeParagraph(note), '', ...grid, '']
}

export function markdownInstructions({ code, cautions, docs }: Instructions): readonly string[] {
  const block = (text: string) => ['', '```', ...codeLines(text), '```', '']
  const lines = ['']
  if (code !== undefined) lines.push(escapeAroundCode(introduceCode(code)), ...block(code.snippet))
  if (code?.server !== undefined) lines.push(serverHeading, ...block(code.server))
  const notes = [...cautions, ...(code?.notes ?? [])].map((note) => `- ${escapeAroundCode(note)}`)
  return [...lines, ...notes, ...docs.map((link) => `- Documentation: <${link}>`), '']
}

function factLines({ label, text, level, isCommand, file, instructions, lines = [] }: Fact): readonly string[] {
  if (instructions !== undefined)
    return [`- **${escapeMarkdown(label)}:** ${escapeAroundCode(text)}`, ...markdownInstructions(instructions)]
  let value = escapeMarkdown(text)
  if (isCommand) value = `\`${text.replaceAll('`', "'")}\``
  if (file !== undefined) value = `[${value}](<${encodeURIComponent(file)}>)`
  const mark = level === undefined ? '' : `${marks[level]} `
  return [`- ${mark}**${escapeMarkdown(label)}:** ${value}`, ...lines.map((line) => `  > ${escapeParagraph(line)}  `)]
}

function diagnosisLines({ heading, rows, sentences }: DiagnosisSummary): readonly string[] {
  const item = (text: string, setting: string | null): string =>
    `- ${escapeParagraph(text)}${setting === null ? '' : ` (setting: **${escapeMarkdown(setting)}**)`}`
  return [
    ...headingLines(heading),
    ...rows.map(({ duration, phase, evidence, setting }) =>
      item(`${duration} ${phase}${evidence && ` · ${evidence}`}`, setting),
    ),
    ...sentences.map(({ text, setting }) => item(text, setting)),
    '',
  ]
}

function sectionLines(section: Section): readonly string[] {
  const { title, items = [], facts = [], diagnoses = [], tables = [], isAppendix } = section
  if (isAppendix) return []
  const list = [...items.map((item) => `- ${escapeAroundCode(item)}`), ...facts.flatMap(factLines)]
  const opening = list.length > 0 ? [...headingLines(title), ...list, ''] : []
  return [...opening, ...diagnoses.flatMap(diagnosisLines), ...tables.flatMap(markdownTable)]
}

/** @param integrity adds the test record, and warnings about modified files */
export function renderMarkdown(whole: Journal, integrity?: IntegrityResult, options: SummaryOptions = {}): string {
  const journal = journalForSummary(whole, options)
  const sections = [...sectionsOf(journal, integrity?.changed ?? [])]
  // Omit the test record beside an overview: it lists the steps of every case, and would be far longer.
  if (integrity !== undefined && overviewOf(journal) === undefined) sections.push(testRecord(journal, integrity))
  const status = statusOf(journal)
  const result = status === 'warning' ? `${countWeaknesses(weaknessesOf(journal))} found` : status
  const body = sections.flatMap(sectionLines)
  return [`### ${marks[status]} ${escapeMarkdown(journal.title)}: ${result}`, '', ...body].map(sanitizeLine).join('\n')
}
