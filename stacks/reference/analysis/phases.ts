// The phases of a failover, from the events of the controller that took the new epoch.
import { sinceMs, type AckedWrite } from '#harness/measure/history/operations.ts'
import type { Cause } from '#harness/measure/incidents/causes.ts'
import type { PhaseEnds } from '#harness/measure/metrics/phases.ts'
import type { DrillRecord } from '#harness/measure/record.ts'

export function controllerPhaseEnds(
  { events, originNs }: Pick<DrillRecord, 'events' | 'originNs'>,
  { t0Ms, kind: cause }: Pick<Cause, 't0Ms' | 'kind'>,
  { epoch }: AckedWrite,
): PhaseEnds {
  const ofControllers = events
    .filter(({ source }) => source === 'controller')
    .map((event) => ({ ...event, atMs: sinceMs(originNs, event.atNs) }))
  const ofEpoch = (kind: string) => ofControllers.find((event) => event.kind === kind && event.epoch === epoch)
  const taken = ofEpoch('epoch-taken')
  const suspect = ofControllers.find(
    ({ kind, site, atMs, clockErrorMs = 0 }) =>
      kind === 'suspect' && site === taken?.site && atMs + clockErrorMs >= t0Ms && atMs <= taken.atMs,
  )
  const isOrdered = ['switchover', 'failover', 'failback'].includes(cause)
  const marks = [
    ...(isOrdered ? [] : [['detectMs', suspect, 'suspected the primary'] as const]),
    ['decideMs', taken, 'took the epoch'],
    ['fenceMs', ofEpoch('fenced'), 'fenced the old primary'],
    ['promoteMs', ofEpoch('promoted'), 'promoted the new primary'],
  ] as const
  const missing = marks.flatMap(([, event, phrase]) => (event === undefined ? phrase : []))
  if (missing.length > 0)
    return { ends: [], unknown: `no event of epoch ${epoch} records when a controller ${missing.join(', ')}` }
  return { ends: marks.map(([phase, event]) => [phase, event?.atMs ?? t0Ms]), unknown: null }
}
