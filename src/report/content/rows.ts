// Lays out labeled rows for a terminal. All text is untrusted.
import type { Instructions } from '#schema/journal/client-library.ts'
import { sanitizeLine } from '#schema/names.ts'
import type { RuleStatus } from '#schema/journal/rules.ts'
import type { Verdict } from '#schema/journal/journal.ts'
import { wrapLine } from '#util/text-table.ts'
import { paint, type Screen, type Style } from '#world/host/terminal.ts'
import { codeLines, serverHeading } from './content.ts'

export type Level = RuleStatus | 'error'

const marks: Readonly<Record<Level, { readonly sign: string; readonly color: Style }>> = {
  pass: { sign: '✓', color: 'green' },
  fail: { sign: '✗', color: 'red' },
  error: { sign: '!', color: 'red' },
  unknown: { sign: '?', color: 'yellow' },
  warning: { sign: '!', color: 'yellow' },
  'not-applicable': { sign: '-', color: 'dim' },
}

export interface Row {
  readonly level?: Level | undefined
  /** Empty if the row continues the previous one. */
  readonly label: string
  readonly text: string
  readonly style?: Style
  /** Follows the text, dimmed. */
  readonly aside?: string | undefined
  /** Cut off instead of wrapped. */
  readonly isOneLine?: boolean
  readonly instructions?: Instructions
}

/** Code is neither indented nor wrapped, so that it can be pasted. */
function instructionLines({ snippet, server, notes, docs }: Instructions, screen: Screen): readonly string[] {
  const block = (code: string) => ['', ...codeLines(code).map((line) => paint(screen, 'cyan', line)), '']
  const prose = (text: string) => wrapLine(`  ${sanitizeLine(text)}`, screen.columns, 4)
  const lines = block(snippet)
  if (server !== null) lines.push(...prose(serverHeading), ...block(server))
  return [...lines, ...notes.flatMap((note) => prose(`- ${note}`)), paint(screen, 'dim', `  ${sanitizeLine(docs)}`), '']
}

/** Aligns the texts, and wraps each below its own start. */
export function renderRows(rows: readonly Row[], screen: Screen, minLabelWidth = 0): readonly string[] {
  const labelOf = ({ level, label }: Row): string => sanitizeLine(level ? `${marks[level].sign} ${label}` : label)
  const width = Math.max(minLabelWidth, ...rows.map((row) => labelOf(row).length))
  return rows.flatMap((row) => {
    const { level, text, aside = '' } = row
    const label = labelOf(row)
    const style = row.style ?? (level === 'fail' || level === 'error' ? 'red' : 'none')
    const start = paint(screen, level ? marks[level].color : 'bold', label) + ' '.repeat(width - label.length)
    const body = [paint(screen, style, sanitizeLine(text)), paint(screen, 'dim', sanitizeLine(aside))]
    const lines = wrapLine(`  ${start}  ${body.filter(Boolean).join(' ')}`, screen.columns, width + 4)
    if (row.instructions) return [...lines, ...instructionLines(row.instructions, screen)]
    if (lines.length === 1 || !row.isOneLine) return lines
    const [first] = wrapLine(sanitizeLine(text), screen.columns - width - 5, 0)
    return `  ${start}  ${paint(screen, style, `${first}…`)}`
  })
}

export function renderVerdict(
  verdict: Verdict | 'error',
  title: string,
  aside: string,
  screen: Screen,
): readonly string[] {
  const word = paint(screen, 'bold', paint(screen, marks[verdict].color, verdict.toUpperCase()))
  const rest = aside === '' ? '' : paint(screen, 'dim', ` · ${sanitizeLine(aside)}`)
  return wrapLine(`${word}  ${sanitizeLine(title)}${rest}`, screen.columns, verdict.length + 2)
}
