// The data sets of a drill side by side: the same figures on the screen, in HTML and in Markdown. Pure.
import { figuresOf } from '#measure/data-sets.ts'
import type { DataSetFigures, Journal } from '#protocol/journal.ts'
import { firstDataSet } from '#protocol/data-set.ts'
import { formatMeasured } from '#runbook/objectives.ts'
import { figureOf, isPause, lostOf, restoredOf, type Figure } from './figures.ts'

export interface DataSetRow {
  readonly name: string
  readonly home: string
  readonly verdict: DataSetFigures['verdict']
  /** Its primaries, one after another: `a, b, a`. */
  readonly primaries: string
  readonly firstWrite: Figure
  readonly restored: Figure
  readonly gap: Figure
  readonly lost: Figure
  readonly splitBrain: string
  /** Its own report, from that of the drill on; null: this one. */
  readonly report: string | null
}

/** In short: a table has no room for more. */
function firstWriteIn(own: Journal): Figure {
  const { firstWriteMs, firstWriteResolutionMs, firstWriteIncident } = own.rto
  const incident = own.incidents.find(({ id }) => id === firstWriteIncident)
  if (incident !== undefined && isPause(incident)) return { text: 'role stayed', why: null }
  return figureOf(own, 'rto.firstWriteMs', firstWriteMs, (value) =>
    formatMeasured(value, firstWriteResolutionMs, 'lessShort'),
  )
}

export const dataSetHeads = ['data set', 'home', 'primary', 'first write', 'restored', 'longest gap', 'lost'] as const

/** Empty where the world had but one. */
export function dataSetRows(journal: Journal): readonly DataSetRow[] {
  return journal.dataSets === undefined ? [] : everyDataSet(journal)
}

/** Also the only one. */
export function everyDataSet(journal: Journal): readonly DataSetRow[] {
  return Object.entries(journal.dataSets ?? { [firstDataSet]: figuresOf(journal) }).map(([name, figures]) => {
    const own: Journal = { ...journal, ...figures }
    return {
      name,
      home: figures.home,
      verdict: figures.verdict,
      primaries: figures.epochs.map(({ region }) => region ?? '?').join(', '),
      firstWrite: firstWriteIn(own),
      restored: restoredOf(own, 'rto', figures.rto, true),
      gap: figureOf(own, 'outage.longestMs', figures.outage.longestMs, (value) =>
        formatMeasured(value, figures.outage.resolutionMs, 'lessShort'),
      ),
      lost: lostOf(own, 'rpo', figures.rpo),
      splitBrain: String(figures.splitBrain.count ?? 'unknown'),
      report: name === firstDataSet ? null : `${name}/report.html`,
    }
  })
}
