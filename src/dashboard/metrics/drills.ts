// Prometheus metrics about the running drill and the stored drills.
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { Registry } from 'prom-client'
import { totalMs } from '#report/content/diagnosis.ts'
import { dataSetJournals, incidentCauses, type Journal, verdicts } from '#schema/journal/journal.ts'
import type { LiveDrill } from '#schema/world/live-drill.ts'
import { registerGauge, registerGauges } from '#util/metrics.ts'
import { readJournal } from '#report/stored/past-drill.ts'

export interface PastDrill {
  readonly journal: Journal
  readonly endedMs: number
}

/** Bounds the cardinality of the `incident` label. */
const maxIncidents = 50
const operationStates = ['planned', 'collected', 'missing', 'repeated', 'late', 'shed'] as const

const known = new Map<string, PastDrill>()

/** Returns the drills with a readable journal, oldest first. Journals are cached by modification time. */
export async function readPastDrills(drillsFolder: string): Promise<readonly PastDrill[]> {
  const names = await readdir(drillsFolder).catch(() => [])
  const found: PastDrill[] = []
  for (const name of names.filter((folder) => folder !== 'latest')) {
    const drill = await readPastDrill(join(drillsFolder, name))
    if (drill !== null) found.push(drill)
  }
  return found.toSorted((left, right) => left.endedMs - right.endedMs)
}

async function readPastDrill(folder: string): Promise<PastDrill | null> {
  try {
    const { mtimeMs } = await stat(join(folder, 'journal.json'))
    const cached = known.get(folder)
    if (cached?.endedMs === mtimeMs) return cached
    const drill = { journal: await readJournal(folder), endedMs: mtimeMs }
    known.set(folder, drill)
    return drill
  } catch {
    // Not a drill folder, or its journal is unreadable.
    return null
  }
}

export function createDrillMetrics(drills: readonly PastDrill[], live: LiveDrill | null): Registry {
  const registry = new Registry()
  const last = drills.at(-1) ?? null
  describeLive(registry, live)
  registerGauges(registry, {
    name: 'firedrill_drills',
    help: 'Stored drills, by verdict.',
    labels: ['verdict'],
    values: () =>
      verdicts.map((verdict) => [{ verdict }, drills.filter((drill) => drill.journal.verdict === verdict).length]),
  })
  if (last === null) return registry
  const { journal, endedMs } = last
  registerGauge(
    registry,
    'firedrill_drill_last_ended_timestamp_seconds',
    'When the last drill ended.',
    () => endedMs / 1000,
  )
  registerGauges(registry, {
    name: 'firedrill_drill_last_verdict',
    help: '1 for the verdict of the last drill and 0 for the others, labelled with its runbook.',
    labels: ['runbook', 'verdict'],
    values: () =>
      verdicts.map((verdict) => [{ runbook: journal.runbook, verdict }, Number(verdict === journal.verdict)]),
  })
  describeResults(registry, journal)
  describeIncidents(registry, journal)
  describeCollection(registry, journal)
  return registry
}

/** Converts ms to seconds. Unknown values are omitted instead of being reported as zero. */
function seconds<Labels>(labels: Labels, ms: number | null): readonly (readonly [Labels, number])[] {
  return ms == null ? [] : [[labels, ms / 1000]]
}

function describeResults(registry: Registry, journal: Journal): void {
  const { rto, outage, rpo } = journal
  const phases = journal.incidents.find(({ id }) => id === rto.incident)?.diagnosis?.phases ?? []
  const one = (name: string, help: string, ms: number | null): void =>
    registerGauge(registry, name, help, () => (ms === null ? null : ms / 1000))
  one('firedrill_drill_last_rto_seconds', 'RTO of the last drill: until service was restored.', rto.restoredMs)
  one('firedrill_drill_last_first_write_seconds', 'RTO of the last drill: until the first write.', rto.firstWriteMs)
  one('firedrill_drill_last_outage_seconds', 'Longest gap without an ack in the last drill.', outage.longestMs)
  one(
    'firedrill_drill_last_rto_resolution_seconds',
    'Maximum measurement error of the RTO of the last drill, in either direction.',
    rto.resolutionMs,
  )
  one(
    'firedrill_drill_last_still_out_seconds',
    'Time from t0 to the end of the load if the last drill never restored service; absent otherwise.',
    rto.ongoingOutageMs,
  )
  registerGauges(registry, {
    name: 'firedrill_drill_last_area_rto_seconds',
    help: 'RTO of the last drill by client area: until service was restored there.',
    labels: ['area'],
    values: () => Object.entries(rto.areas).flatMap(([area, recovery]) => seconds({ area }, recovery.restoredMs)),
  })
  registerGauges(registry, {
    name: 'firedrill_drill_last_phase_seconds',
    help: 'Phases in the diagnosis of the worst incident of the last drill.',
    labels: ['phase'],
    values: () =>
      [...Map.groupBy(phases, ({ name }) => name ?? 'unexplained')].flatMap(([phase, spans]) =>
        seconds({ phase }, totalMs(spans)),
      ),
  })
  registerGauges(registry, {
    name: 'firedrill_drill_last_rpo_seconds',
    help: 'RPO of the last drill: the largest window of lost writes of any incident, by store.',
    labels: ['store'],
    values: () => Object.entries(rpo).flatMap(([store, loss]) => seconds({ store }, loss.windowMs)),
  })
  registerGauges(registry, {
    name: 'firedrill_drill_last_lost_items',
    help: 'Acknowledged writes lost in the last drill, by store and data set.',
    labels: ['store', 'data_set'],
    values: () =>
      dataSetJournals(journal).flatMap((dataSet) =>
        Object.entries(dataSet.rpo).flatMap(([store, { lostCount }]) =>
          lostCount === null ? [] : [[{ store, data_set: dataSet.dataSet }, lostCount] as const],
        ),
      ),
  })
}

function describeIncidents(registry: Registry, { incidents }: Journal): void {
  const labels = ['incident', 'cause'] as const
  const shown = incidents.slice(0, maxIncidents)
  registerGauges(registry, {
    name: 'firedrill_drill_last_incidents',
    help: 'Incidents of the last drill, by cause.',
    labels: ['cause'],
    values: () =>
      incidentCauses.map((cause) => [{ cause }, incidents.filter((incident) => incident.cause === cause).length]),
  })
  registerGauges(registry, {
    name: 'firedrill_drill_last_incident_rto_seconds',
    help: 'RTO of each incident of the last drill: until service was restored; the first 50.',
    labels,
    values: () => shown.flatMap(({ id, cause, restoredMs }) => seconds({ incident: id, cause }, restoredMs)),
  })
  registerGauges(registry, {
    name: 'firedrill_drill_last_incident_outage_seconds',
    help: 'Longest gap without an ack in each incident of the last drill; the first 50.',
    labels,
    values: () => shown.flatMap(({ id, cause, longestGapMs }) => seconds({ incident: id, cause }, longestGapMs)),
  })
}

function describeCollection(registry: Registry, { collection, unknown }: Journal): void {
  registerGauge(
    registry,
    'firedrill_drill_last_unknown_results',
    'Number of unknown results in the last drill. Its journal gives the reasons.',
    () => Object.keys(unknown).length,
  )
  registerGauges(registry, {
    name: 'firedrill_drill_last_operations',
    help: 'Operations of the last drill by client area: planned, collected, missing, collected twice, started late or shed by the client.',
    labels: ['area', 'state'],
    values: () =>
      Object.entries(collection).flatMap(([area, counts]) =>
        operationStates.map((state) => [{ area, state }, counts[state]] as const),
      ),
  })
}

function describeLive(registry: Registry, live: LiveDrill | null): void {
  const running = live !== null && live.state !== 'ended' ? live : null
  const at = running?.steps.findIndex((step) => step.state === 'running') ?? -1
  registerGauge(registry, 'firedrill_drill_running', '1 while a drill runs in this world.', () =>
    Number(running !== null),
  )
  registerGauge(
    registry,
    'firedrill_drill_steps',
    'Number of steps in the running drill.',
    () => running?.steps.length ?? null,
  )
  registerGauges(registry, {
    name: 'firedrill_drill_step',
    help: 'Number of the step under way, from 1, with its kind; absent between steps.',
    labels: ['kind'],
    values: () => {
      const step = running?.steps[at]
      return step === undefined ? [] : [[{ kind: step.kind }, at + 1]]
    },
  })
}
