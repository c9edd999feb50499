// The moments that the chart marks, and the phases of each outage.
import { exitsOf } from '#harness/measure/history/exits.ts'
import type { FaultRecord, Journal } from '#schema/journal.ts'
import type { MapRow } from '#schema/map.ts'
import { commandKinds } from '#schema/runbook.ts'
import { formatMs } from '#schema/values.ts'
import { clockOf } from './clock.ts'
import { faultClause, shortName } from './lead.ts'
import { recoveryOf } from './map-text.ts'
import { faultEndNs } from './measurement-warnings.ts'
import type { ReportInput } from './report-input.ts'
import { isAppDrill } from './statements.ts'
import type { Bar } from './ui/timeline.tsx'

const markedSteps = new Set<string>([...commandKinds, 'manual', 'start', 'note'])

const markAt = (atS: number, kind: string, text: string): Bar => ({ range: [atS, atS], kind, text })

function faultMarks(journal: Journal, fault: FaultRecord): Bar[] {
  const { secondsOf } = clockOf(journal)
  const start = markAt(secondsOf(fault.firstNs), 'fault', faultClause(journal, fault))
  if (fault.databaseBackNs !== undefined)
    return [start, markAt(secondsOf(fault.databaseBackNs), 'step', `${shortName(journal, fault.target)} returned`)]
  const endNs = faultEndNs(fault)
  if (endNs === null || fault.momentary) return [start]
  return [start, markAt(secondsOf(endNs), 'step', fault.endedNs === null ? 'heal' : 'fault ended')]
}

/** A map has its own limits, so the incidents could contradict its cells. */
function mapRecoveryMarks(journal: Journal, row: MapRow): Bar[] {
  const recovery = recoveryOf(row)
  const [fault] = journal.faults
  const healNs = fault?.recoveredNs ?? fault?.healBeganNs
  if (typeof recovery === 'string' || recovery === 0 || healNs == null) return []
  return [markAt(clockOf(journal).secondsOf(healNs, recovery), 'recovery', 'recovered')]
}

/** An app's recovery counts from the return of its dependency, so the outage would get a second duration. */
function recoveryMarks(journal: Journal): Bar[] {
  const { secondsOf } = clockOf(journal)
  if (journal.mapRow !== undefined) return mapRecoveryMarks(journal, journal.mapRow)
  return journal.incidents.flatMap(({ t0, restoredMs, restoredRange, ongoingOutageMs }) => {
    if (ongoingOutageMs !== null) return markAt(secondsOf(t0.ns, ongoingOutageMs), 'crash', 'still down')
    if (!restoredMs) return []
    const duration = isAppDrill(journal) || restoredRange?.highMs === null ? '' : ` after ${formatMs(restoredMs)}`
    return markAt(secondsOf(t0.ns, restoredMs), 'recovery', `serving again${duration}`)
  })
}

/** The first ones keep their labels if there is no room for all. */
export function marksOf(input: ReportInput): Bar[] {
  const { journal } = input
  const { secondsOf } = clockOf(journal)
  const exits = exitsOf(input).map(({ atNs, container, exitCode }) =>
    markAt(secondsOf(atNs), 'crash', `${shortName(journal, container)} ${exitCode === 0 ? 'exited' : 'crashed'}`),
  )
  const steps = journal.steps
    .filter(({ kind, skipped }) => markedSteps.has(kind) && skipped === undefined)
    .map(({ kind, fromNs, title }) => markAt(secondsOf(fromNs), kind === 'note' ? 'note' : 'step', title))
  const faults = journal.faults.filter(({ background }) => !background).flatMap((fault) => faultMarks(journal, fault))
  const order = ['fault', 'recovery', 'crash', 'note', 'step']
  const marks = [...faults, ...recoveryMarks(journal), ...exits, ...steps]
  return marks.sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind))
}

/** For an app, the marks already show what its phases would. */
export function phasesOf(journal: Journal): Bar[] {
  if (journal.mapRow !== undefined || isAppDrill(journal)) return []
  const { secondsOf } = clockOf(journal)
  return journal.incidents.flatMap(({ t0, diagnosis }) =>
    (diagnosis?.phases ?? []).flatMap(({ name, fromMs, toMs }): Bar | [] =>
      name === null ? [] : { range: [secondsOf(t0.ns, fromMs), secondsOf(t0.ns, toMs)], kind: 'phase', text: name },
    ),
  )
}
