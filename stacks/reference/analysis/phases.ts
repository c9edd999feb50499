// The phases of a failover, from the events of the controller that took the new epoch.
import { sinceMs } from '#protocol/nanoseconds.ts'
import type { AckedWrite, AnalysisInput, AnalyzedIncident, DrillRecord } from '#harness/plugin.ts'
import type { PhaseEnds } from '#protocol/journal.ts'

export function controllerPhaseEnds(
  { events, originNs }: Pick<DrillRecord, 'events' | 'originNs'>,
  { t0Ns, cause }: Pick<AnalyzedIncident, 't0Ns' | 'cause'>,
  { epoch }: AckedWrite,
): PhaseEnds {
  const t0Ms = sinceMs(originNs, t0Ns)
  const ofControllers = events
    .filter(({ source }) => source === 'controller')
    .map((event) => ({ ...event, atMs: sinceMs(originNs, event.atNs) }))
  const ofEpoch = (kind: string) => ofControllers.find((event) => event.kind === kind && event.epoch === epoch)
  const taken = ofEpoch('epoch-taken')
  const suspect = ofControllers.find(
    ({ kind, site, atMs, clockErrorMs = 0 }) =>
      kind === 'suspect' && site === taken?.site && atMs + clockErrorMs >= t0Ms && atMs <= taken.atMs,
  )
  const isCommand = ['switchover', 'failover', 'failback'].includes(cause)
  const marks = [
    ...(isCommand ? [] : [['detectMs', suspect, 'suspected the primary'] as const]),
    ['decideMs', taken, 'took the epoch'],
    ['fenceMs', ofEpoch('fenced'), 'fenced the old primary'],
    ['promoteMs', ofEpoch('promoted'), 'promoted the new primary'],
  ] as const
  const missing = marks.flatMap(([, event, phrase]) => (event === undefined ? phrase : []))
  if (missing.length > 0)
    return { ends: [], unknown: `no event of epoch ${epoch} records when a controller ${missing.join(', ')}` }
  return { ends: marks.map(([phase, event]) => [phase, event?.atMs ?? t0Ms]), unknown: null }
}

export function phasesByIncident({ record, incidents }: AnalysisInput): ReadonlyMap<string, PhaseEnds> {
  const phases = new Map<string, PhaseEnds>()
  for (const incident of incidents)
    if (incident.firstAck !== null) phases.set(incident.id, controllerPhaseEnds(record, incident, incident.firstAck))
  return phases
}

/** Null unless a controller ran on a remote host. */
export function phaseErrorMs({ events }: DrillRecord): number | null {
  const errorsMs = events.filter(({ source }) => source === 'controller').flatMap((event) => event.clockErrorMs ?? [])
  return errorsMs.length === 0 ? null : Math.max(...new Set(errorsMs))
}
