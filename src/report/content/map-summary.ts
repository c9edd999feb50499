// The terminal form of a map. The table comes first, so that the verdict and the worst weaknesses stay on the screen.
import type { Journal } from '#schema/journal/journal.ts'
import type { MapCell, MapRow, ResilienceMap } from '#schema/journal/map.ts'
import { sanitizeLine } from '#schema/names.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { formatCount } from '#schema/values.ts'
import { wrapLine } from '#util/text-table.ts'
import { paint, type Screen, type Style } from '#world/host/terminal.ts'
import { legendOf, markedCell, newFixesOfWeakness, noteFacts, problemsOfCase, verdictFacts } from './map-sections.ts'
import {
  appearanceOf,
  describeCallerError,
  formatCell,
  formatRecovery,
  isUneventful,
  whyUnmeasured,
} from './map-text.ts'
import { renderRows, renderVerdict, type Row } from './rows.ts'

interface TableColumn {
  readonly title: string
  readonly width: number
  readonly cells: readonly { readonly text: string; readonly style: Style }[]
}

const styles: Readonly<Record<MapCell['behavior'], Style>> = {
  ok: 'green',
  slow: 'yellow',
  fails: 'magenta',
  hangs: 'red',
  unknown: 'yellow',
  untested: 'dim',
}
const gap = '  '
/** The first weaknesses have their fixes, and the next only a sentence. */
const shownWeaknesses = { withFix: 3, total: 10 }

function columnOf(title: string, cells: TableColumn['cells']): TableColumn {
  return { title, cells, width: Math.max(title.length, ...cells.map(({ text }) => text.length)) }
}

/** Splits the columns into tables that fit. */
function paginate(columns: readonly TableColumn[], width: number): readonly TableColumn[][] {
  const pages: TableColumn[][] = []
  let free = 0
  for (const column of columns) {
    if (gap.length + column.width > free) {
      pages.push([])
      free = width
    }
    pages.at(-1)!.push(column)
    free -= gap.length + column.width
  }
  return pages
}

function tableLines(map: ResilienceMap, screen: Screen): readonly string[] {
  const { rows } = map
  const nameWidth = Math.max(...rows.map(({ name }) => name.length))
  const columns = rows[0]!.cells.map(({ request }, index) => {
    const cells = rows.map((row) => row.cells[index]!)
    return columnOf(
      request,
      cells.map((cell) => ({ text: markedCell(cell), style: styles[appearanceOf(cell)] })),
    )
  })
  columns.push(
    columnOf(
      'recovery',
      rows.map((row) => ({ text: formatRecovery(row), style: 'none' })),
    ),
  )
  const line = (name: string, texts: readonly string[]) => gap + [name.padEnd(nameWidth), ...texts].join(gap).trimEnd()
  const rowLines = (page: readonly TableColumn[], row: MapRow, index: number): readonly string[] => {
    const reason = whyUnmeasured(row)
    if (reason === undefined)
      return [
        line(
          row.name,
          page.map(({ cells, width }) => paint(screen, cells[index]!.style, cells[index]!.text.padEnd(width))),
        ),
      ]
    const text = row.isNeededToStart ? `${reason}; recovery: ${formatRecovery(row)}` : reason
    return wrapLine(
      line(row.name, [paint(screen, 'dim', sanitizeLine(text))]),
      screen.columns,
      nameWidth + 2 * gap.length,
    )
  }
  const lines = paginate(columns, screen.columns - gap.length - nameWidth).flatMap((page) => [
    paint(
      screen,
      'bold',
      line(
        '',
        page.map(({ title, width }) => title.padEnd(width)),
      ),
    ),
    ...rows.flatMap((row, index) => rowLines(page, row, index)),
  ])
  const legend = legendOf(map)
  return legend === '' ? lines : [...lines, gap + paint(screen, 'dim', legend)]
}

function weaknessRows(journal: Journal): readonly Row[] {
  const { weaknesses } = journal.map!
  const rows = weaknesses.slice(0, shownWeaknesses.total).flatMap((weakness, index): Row[] => {
    const fixes = index < shownWeaknesses.withFix ? newFixesOfWeakness(journal, weakness) : []
    return [
      { label: `${index + 1}.`, text: weakness.summary },
      ...fixes.map((fix): Row => ({ ...fix, label: '', text: `Fix: ${fix.text}`, style: 'cyan' })),
    ]
  })
  const rest = weaknesses.length - shownWeaknesses.total
  return rest > 0 ? [...rows, { label: '', text: `The report has ${rest} more.`, style: 'dim' }] : rows
}

/** @param closing the commands to type next */
export function renderMapSummary(journal: Journal, closing: readonly Row[], screen: Screen): string {
  const { rows, weaknesses } = journal.map!
  const found = weaknesses.length === 1 ? '1 weakness' : `${weaknesses.length || 'no'} weaknesses`
  const asides = [formatCount(rows.length, 'case'), `${found} found`]
  if (journal.verdict === 'pass' && resultOf(journal, 'no-worse-cell').status === 'pass')
    asides.push('no worse than the saved map')
  return [
    ...tableLines(journal.map!, screen),
    '',
    ...renderRows(noteFacts(journal), screen),
    '',
    ...renderVerdict(journal.verdict, journal.title, asides.join(' · '), screen),
    ...renderRows(verdictFacts(journal), screen),
    ...renderRows(weaknessRows(journal), screen),
    ...renderRows(closing, screen),
  ].join('\n')
}

/** The line of progress for a finished case. */
export function mapCaseRow(journal: Journal): Row {
  const row = journal.mapRow!
  const bad = row.cells.filter((cell) => !isUneventful(cell))
  const parts = [...Map.groupBy(bad, formatCell)].map(
    ([text, cells]) => `${text}: ${cells.map(({ request }) => request).join(', ')}`,
  )
  const success =
    row.callerError === undefined ? 'every request works' : `requests succeed, but ${describeCallerError(row)}`
  const text = problemsOfCase(journal)[0]?.reason ?? whyUnmeasured(row) ?? (parts.join('; ') || success)
  const level = journal.verdict === 'pass' && bad.length > 0 ? 'warning' : journal.verdict
  return { level, label: row.name, text, isOneLine: true }
}
