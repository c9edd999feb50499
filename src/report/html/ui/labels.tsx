// Labels moments on a track, in as many rows as it takes to keep the labels apart.
import type { ComponentChild } from 'preact'
import { fractionOf } from './axis.ts'
import type { Range } from './plot.tsx'

export interface Label {
  readonly range: Range
  /** CSS classes. */
  readonly kind: string
  readonly text: string
}

const maxRows = 4
const maxLabelPx = 340

/** Estimates a label's width generously, because the font depends on the reader's machine. */
export const estimateWidthPx = (text: string): number => 6.9 * text.length + 14

/** Places the labels in rows. A label that fits in no row appears only as the tooltip of its marker line. */
export function labelsView(labels: readonly Label[], view: Range, trackPx: number): ComponentChild {
  const rows = Array.from({ length: maxRows }, (): Range[] => [])
  const freeRow = (span: Range): number =>
    rows.findIndex((taken) => taken.every(([from, to]) => to <= span[0] || from >= span[1]))
  const items = labels.map(({ range: [atS], kind, text }) => {
    const x = trackPx * fractionOf(atS, view)
    const widthPx = Math.min(estimateWidthPx(text), maxLabelPx, Math.max(x, trackPx - x))
    const right: Range = [x, x + widthPx]
    const left: Range = [x - widthPx, x]
    const isFlipped = widthPx > trackPx - x || (freeRow(right) < 0 && widthPx <= x)
    const span = isFlipped ? left : right
    const row = freeRow(span)
    rows[row]?.push(span)
    const style = `left:${((100 * x) / trackPx).toFixed(2)}%;--row:${row < 0 ? maxRows : row};--width:${((100 * widthPx) / trackPx).toFixed(1)}cqw`
    return (
      <div class={`mark ${kind}`} style={style} title={`${text}, at ${atS} s`}>
        {row >= 0 && <span class={isFlipped ? 'flipped' : undefined}>{text}</span>}
      </div>
    )
  })
  return (
    <div class="labels" style={`--rows:${rows.filter((row) => row.length > 0).length}`}>
      {items}
    </div>
  )
}
