// Computes a drill's journal as a pure function of its record. docs/reference/measuring.md defines the metrics.
import { storesIn } from '#protocol/layout.ts'
import {
  exitCodes,
  noPhases,
  type Check,
  type Incident,
  type IncidentCause,
  type Journal,
  type ObjectiveResult,
  type StoreLoss,
} from '#protocol/journal.ts'
import type { ActionSpec } from '#protocol/runbook.ts'
import { derivedStores, eventFedStores, mapStores, storeLabels, type StoreName, storeNames } from '#protocol/stores.ts'
import { allLeaves, methodLeaves } from '#runbook/method.ts'
import { parameterValues } from '#runbook/parameters.ts'
import {
  checkNoDuplicateOperations,
  checkFaultsStayedActive,
  checkLoadAsPlanned,
  checkNoUnexplainedOutage,
  recordedChecks,
  checkServiceRecovered,
  checkSteadyState,
  checkStoresAgree,
  missingChecks,
} from './checks.ts'
import { lastAcceptedLossEpoch } from './causes.ts'
import { collectionOf } from './collection.ts'
import { evaluateExpectations } from './expectations.ts'
import { sinceMs, type ClientOperation } from './history.ts'
import { type MeasuredIncident } from './incidents.ts'
import { withDataSets } from './data-sets.ts'
import { divergentWrites, duplicatedEvents, discardedByRewinds } from './items.ts'
import { lossByStore, unknownLoss, unmeasuredLoss, duplicateWriteIds } from './loss.ts'
import { machineLoadOf } from './machine.ts'
import {
  countsTowardsRto,
  evaluateObjectives,
  checkZeroCount,
  checkZero,
  verdictOf,
  type MeasuredCount,
  type StoreLossMetrics,
} from '#runbook/objectives.ts'
import { phasesOf } from './phases.ts'
import type { DrillRecord } from './record/record.ts'
import { windowMs } from './service.ts'
import { workloads } from './workloads/workloads.ts'
import { sharedEpochs } from './split-brain.ts'
import { countStaleReads } from './stale-reads.ts'
import { resolutionOf, unknownTiming, worstOf, type Timing } from '#runbook/timing.ts'
import {
  computeMetrics,
  countOrLowerBound,
  incidentObjectiveInput,
  storeObjectiveInputs,
  countFailedRequests,
  thresholdsOf,
  type DrillMetrics,
} from './metrics.ts'

/** Whether all matching action steps were skipped for this data set because they would not have moved its primary. */
function wereSkipped({ runbook, steps }: DrillRecord, matches: (kind: ActionSpec['kind']) => boolean): boolean {
  const ordered = methodLeaves(runbook).flatMap(({ at, step }) =>
    step.action !== undefined && matches(step.action.kind) ? [at] : [],
  )
  const taken = steps.filter(({ at }) => ordered.includes(at))
  return taken.length > 0 && taken.every(({ action }) => action === null)
}

function objectiveResults(record: DrillRecord, metrics: DrillMetrics): readonly ObjectiveResult[] {
  const stores = storeObjectiveInputs(metrics)
  const { context: scene, account: accounted, incidents } = metrics
  const fewest = Math.min(...[...accounted.areas.values()].map(({ planned }) => planned))
  const lastsMs = scene.load.toMs - scene.load.fromMs
  return evaluateObjectives(record.runbook.objectives, {
    incidents: incidents.map((each) => incidentObjectiveInput(record, metrics, each)),
    longestGap: metrics.longest.timing,
    longestGapExcuse: metrics.longest.excuse,
    stores: mapStores(storesIn(record.runbook.topology, storeNames), (store) => stores[store]),
    interruption: record.interruption,
    hasOneRegion: record.runbook.topology.regions.length === 1,
    isSpared: {
      failbacks: wereSkipped(record, (kind) => kind === 'failback'),
      moves: wereSkipped(record, (kind) => kind !== 'failback'),
    },
    meanGapMs: Number.isFinite(fewest) && fewest > 0 ? lastsMs / fewest : null,
  })
}

/** Writes that are missing from the final primary because they were lost or discarded in a rewind. */
function goneWrites(record: DrillRecord, lostIds: readonly string[]): ReadonlySet<string> {
  return new Set([...lostIds, ...discardedByRewinds(record).flatMap(({ orderIds }) => orderIds)])
}

/** IDs of lost writes that are covered by an operator's `accept-data-loss` command. */
function acceptedLoss(record: DrillRecord, { losses, incidents }: DrillMetrics): readonly string[] {
  const below = lastAcceptedLossEpoch(record)
  return incidents
    .filter(({ cause }) => cause.acceptsLoss)
    .flatMap(({ cause }) => losses.postgres.writes.get(cause.id) ?? [])
    .flatMap(({ epoch, writeId }) => (epoch < below ? [writeId] : []))
}

/** Applies only to `commit: quorum`. Asynchronous commit is allowed to lose acknowledged writes. */
function ackedSurvive({ count, atLeast, unknown }: MeasuredCount, accepted: number): Check {
  const beyond = accepted === 0 ? '' : `, excluding ${accepted} whose loss an operator accepted`
  return checkZeroCount(
    'acked writes survive',
    { count: count === null ? null : count - accepted, atLeast: Math.max(0, atLeast - accepted), unknown },
    `acked writes lost${beyond}`,
  )
}

function checksOf(record: DrillRecord, metrics: DrillMetrics): readonly Check[] {
  const { operations, acks, losses, missing, account: accounted, incidents } = metrics
  const known = acks.length === 0 ? null : missing
  const ofAcks = (count: number): MeasuredCount =>
    acks.length === 0 ? { count: null, atLeast: 0, unknown: 'no write was acked' } : countOrLowerBound(known, count)
  const stores = storeObjectiveInputs(metrics)
  const lost = { count: stores.postgres.lostCount, atLeast: stores.postgres.atLeast, unknown: stores.postgres.unknown }
  const accepted = acceptedLoss(record, metrics)
  const healed = new Set(allLeaves(record.runbook).flatMap(({ step }) => step.heal ?? []))
  return [
    {
      name: 'load ran',
      status: operations.length > 0 ? 'pass' : 'unknown',
      reason: `${operations.length} operations, ${acks.length} acked writes`,
    },
    checkLoadAsPlanned(accounted),
    checkNoDuplicateOperations(accounted),
    checkZeroCount('no split brain', ofAcks(metrics.split.count), 'writes acked in a superseded epoch'),
    checkZeroCount(
      'one region per epoch',
      ofAcks(sharedEpochs(acks).length),
      'epochs in which more than one region acked',
    ),
    checkZeroCount(
      'one order id per write',
      ofAcks(duplicateWriteIds(acks).length),
      'order IDs returned for more than one write',
    ),
    ...workloads[record.runbook.load.workload].checks(record, metrics),
    ...(record.runbook.topology.commit === 'quorum' ? [ackedSurvive(lost, accepted.length)] : []),
    checkZeroCount(
      'no rejected write applied',
      countOrLowerBound(missing, losses.refused?.length ?? null),
      'rejected writes that were applied',
    ),
    checkZero('events applied once', metrics.duplicated.appliedTwice, 'events applied twice'),
    checkZeroCount(
      'no false failover',
      metrics.falseFailovers,
      'epochs not explained by a fault or an operator command',
    ),
    checkFaultsStayedActive(record, healed),
    checkNoUnexplainedOutage(
      record,
      metrics.context,
      incidents,
      record.runbook.objectives['unexplained-incidents'] ?? 0,
    ),
    checkSteadyState(metrics.noisy, thresholdsOf(record)),
    ...checkServiceRecovered(record, metrics.context, incidents),
    ...checkStoresAgree(
      record,
      record.runbook.topology.commit === 'async' ? goneWrites(record, losses.postgres.lostIds) : new Set(accepted),
    ),
    ...(record.interruption === null
      ? []
      : [{ name: 'drill complete', status: 'unknown' as const, reason: record.interruption }]),
    ...recordedChecks(record),
    ...missingChecks(record),
  ]
}

/** Collects the reasons and lower bounds of unknown metrics, keyed by their path in the journal. */
class Reasons {
  readonly unknown: Record<string, string> = {}
  readonly atLeast: Record<string, number> = {}

  timing(path: string, timing: Timing): number | null {
    if (timing.unknown !== null) this.unknown[path] = timing.unknown
    return timing.ms
  }

  /** If writes never resumed, the time is unknown and the observed outage is its lower bound. */
  firstWrite(path: string, timing: Timing): number | null {
    if (timing.stillOutMs !== null) {
      this.unknown[path] = 'no write was acked again before the load ended'
      this.atLeast[path] = timing.stillOutMs
    }
    return this.timing(path, timing)
  }

  count(path: string, { count, atLeast, unknown }: MeasuredCount): number | null {
    if (count === null) {
      this.unknown[path] = unknown ?? 'not measured'
      if (atLeast > 0) this.atLeast[path] = atLeast
    }
    return count
  }

  store(path: string, { lostCount, windowMs, atLeast, unknown }: StoreLossMetrics): StoreLoss {
    this.count(`${path}.lostCount`, { count: lostCount, atLeast, unknown })
    if (lostCount !== null && windowMs === null)
      this.unknown[`${path}.windowMs`] = 'the loss cannot be attributed to a fault or an operator command'
    return { lostCount, windowMs }
  }
}

function areasOf(incident: MeasuredIncident, path: string, reasons: Reasons): Incident['areas'] {
  return Object.fromEntries(
    [...incident.areas].map(([area, { firstWrite, restored }]) => [
      area,
      {
        firstWriteMs: reasons.firstWrite(`${path}.areas.${area}.firstWriteMs`, firstWrite),
        restoredMs: reasons.timing(`${path}.areas.${area}.restoredMs`, restored),
        resolutionMs: resolutionOf(restored),
        stillOutMs: restored.stillOutMs,
      },
    ]),
  )
}

const ordered: ReadonlySet<IncidentCause> = new Set(['switchover', 'failover', 'failback'])

/** Splits an incident into phases. If `restoredMs` is null, they end at the first acknowledged write. */
function phasesIn(
  record: DrillRecord,
  { cause, firstWrite, firstAck }: MeasuredIncident,
  restoredMs: number | null,
  path: string,
  reasons: Reasons,
): Incident['phases'] {
  const { events, originNs } = record
  const { phases, unknown } =
    firstWrite.unknown === null
      ? phasesOf(events, originNs, cause.t0Ms, firstAck, restoredMs, ordered.has(cause.kind))
      : { phases: noPhases, unknown: firstWrite.unknown }
  if (unknown !== null) reasons.unknown[`${path}.phases`] = unknown
  return phases
}

function incidentOf(
  record: DrillRecord,
  metrics: DrillMetrics,
  incident: MeasuredIncident,
  path: string,
  reasons: Reasons,
): Incident {
  const { cause, untilMs, firstWrite, restored, gap, isGapOpen } = incident
  const { losses, missing, unsure, acks } = metrics
  const split = metrics.split.acks.filter(({ doneMs }) => doneMs >= cause.t0Ms && doneMs < untilMs)
  const times = split.map(({ doneMs }) => doneMs)
  const splitCount = countOrLowerBound(missing, acks.length === 0 ? null : split.length, 'no write was acked')
  const lossOf = (name: StoreName): StoreLoss => {
    const report = losses[name]
    const loss =
      report === unknownLoss || report.loss.lostCount === null
        ? unmeasuredLoss
        : (report.byIncident.get(cause.id) ?? { lostCount: 0, windowMs: 0 })
    const { count, atLeast, unknown } = countOrLowerBound(unsure[name], loss.lostCount, 'the store was not read')
    return reasons.store(`${path}.rpo.${name}`, {
      lostCount: count,
      windowMs: count === null ? null : loss.windowMs,
      atLeast,
      unknown,
    })
  }
  return {
    id: cause.id,
    cause: cause.kind,
    title: cause.title,
    t0: { ns: cause.t0Ns.toString(), widthMs: cause.widthMs },
    untilNs: (record.originNs + BigInt(Math.round(untilMs * 1e6))).toString(),
    firstWriteMs: reasons.firstWrite(`${path}.firstWriteMs`, firstWrite),
    firstWriteResolutionMs: resolutionOf(firstWrite),
    restoredMs: reasons.timing(`${path}.restoredMs`, restored),
    resolutionMs: resolutionOf(restored),
    stillOutMs: restored.stillOutMs,
    areas: areasOf(incident, path, reasons),
    phases: phasesIn(record, incident, restored.ms, path, reasons),
    longestGapMs: reasons.timing(`${path}.longestGapMs`, gap),
    longestGapResolutionMs: resolutionOf(gap),
    longestGapOpen: isGapOpen && gap.ms !== null,
    failed: reasons.count(`${path}.failed`, countFailedRequests(metrics, incident)),
    rpo: lossByStore(record, lossOf),
    splitBrain: {
      count: reasons.count(`${path}.splitBrain.count`, splitCount),
      ms: splitCount.count === null ? null : Math.max(0, ...times) - Math.min(...(times.length === 0 ? [0] : times)),
    },
  }
}

/** Whether a command was rejected without disrupting service, so that there is no recovery time to report. */
function movedNothing({ cause, restored }: MeasuredIncident): boolean {
  return cause.refused && restored.ms === 0
}

function isJudged(incident: MeasuredIncident): boolean {
  return countsTowardsRto(incident.cause.kind) && !movedNothing(incident)
}

/** Returns the worst incident that the `rto` objective applies to; null if there is none, as with failbacks only. */
function headlineOf(incidents: readonly MeasuredIncident[]): MeasuredIncident | null {
  const others = incidents.filter(isJudged)
  const worst = worstOf(others.map(({ restored }) => restored))
  return others.find(({ restored }) => restored === worst) ?? null
}

function rtoOf(record: DrillRecord, incidents: readonly MeasuredIncident[], reasons: Reasons): Journal['rto'] {
  const worst = headlineOf(incidents)
  if (worst === null) {
    if (incidents.some(({ cause }) => countsTowardsRto(cause.kind)))
      for (const path of ['rto.firstWriteMs', 'rto.restoredMs']) reasons.unknown[path] = 'the command was rejected'
    const nothing = {
      firstWriteResolutionMs: null,
      resolutionMs: null,
      stillOutMs: null,
      incident: null,
      firstWriteIncident: null,
    }
    return { firstWriteMs: null, restoredMs: null, areas: {}, phases: noPhases, ...nothing }
  }
  const others = incidents.filter(isJudged)
  const firstWrite = worstOf(others.map((each) => each.firstWrite)) ?? unknownTiming('not measured')
  // The slowest first write and the slowest recovery may belong to different incidents.
  const moved = others.find((each) => each.firstWrite === firstWrite) ?? worst
  const { restored, cause } = worst
  return {
    firstWriteMs: reasons.firstWrite('rto.firstWriteMs', firstWrite),
    restoredMs: reasons.timing('rto.restoredMs', restored),
    areas: areasOf(worst, 'rto', reasons),
    phases: phasesIn(record, moved, moved.restored.ms, 'rto', reasons),
    incident: cause.id,
    firstWriteIncident: moved.cause.id,
    firstWriteResolutionMs: resolutionOf(firstWrite),
    resolutionMs: resolutionOf(restored),
    stillOutMs: restored.stillOutMs,
  }
}

function failbackOf(record: DrillRecord, metrics: DrillMetrics, reasons: Reasons): Journal['failback'] {
  const all = metrics.incidents.filter(({ cause }) => cause.kind === 'failback')
  const done = all.filter((each) => !movedNothing(each))
  const worst = worstOf(done.map(({ gap }) => gap))
  const shown = done.find(({ gap }) => gap === worst)
  if (worst === null || shown === undefined) {
    // Without a failback these metrics are not applicable, rather than unknown.
    if (all.length > 0)
      for (const path of ['failback.outageMs', 'failback.failed']) reasons.unknown[path] = 'the command was rejected'
    return { outageMs: null, open: false, failed: null, phases: noPhases }
  }
  const counts = done.map((each) => countFailedRequests(metrics, each))
  const maxFailed = Math.max(...counts.map(({ atLeast }) => atLeast))
  const unknown = counts.find(({ count }) => count === null)?.unknown ?? null
  return {
    outageMs: reasons.timing('failback.outageMs', worst),
    open: shown.isGapOpen && worst.ms !== null,
    failed: reasons.count('failback.failed', {
      count: unknown === null ? maxFailed : null,
      atLeast: maxFailed,
      unknown,
    }),
    phases: phasesIn(record, shown, null, 'failback', reasons),
  }
}

/** The descriptive fields of the journal, used by reports. */
function reportDetails(
  record: DrillRecord,
  { losses, served, acks, incidents, missing, context: scene }: DrillMetrics,
  reasons: Reasons,
) {
  const headline = headlineOf(incidents) ?? incidents[0]
  return {
    drill: record.drill,
    title: record.runbook.title,
    startedAt: record.startedAt,
    originNs: record.originNs.toString(),
    durationMs: sinceMs(record.originNs, record.endNs),
    topology: { ...record.runbook.topology },
    parameters: parameterValues(record.runbook),
    thresholds: { ...thresholdsOf(record), windowMs },
    t0: headline === undefined ? null : { ns: headline.cause.t0Ns.toString(), widthMs: headline.cause.widthMs },
    loadNs: record.load === null ? null : { from: record.load.fromNs.toString(), to: record.load.toNs.toString() },
    restoredUntilNs:
      headline === undefined ? null : (record.originNs + BigInt(Math.round(headline.untilMs * 1e6))).toString(),
    staleReads: reasons.count(
      'staleReads',
      countOrLowerBound(missing, served.length === 0 ? null : countStaleReads(served)),
    ),
    wanBytes: record.wanBytes,
    faults: [...record.faults],
    steps: record.steps.map(({ at, title, kind, fromNs, toNs, failed }) => ({ at, title, kind, fromNs, toNs, failed })),
    lost: {
      postgres: [...losses.postgres.lostIds],
      ...mapStores(derivedStores, (store) => [...losses[store].missing]),
    },
    duplicated: duplicatedEvents(record.finalReads),
    divergent: divergentWrites(record, acks),
    refusedButPresent: [...(losses.refused ?? [])],
    exports: discardedByRewinds(record),
    command: record.command,
    environment: record.environment,
    machineLoad: record.samples.length === 0 ? null : machineLoadOf(record.samples, scene),
    interruption: record.interruption,
  }
}

function requestsOf({ operations, missing }: DrillMetrics, reasons: Reasons): Journal['requests'] {
  const count = (outcome: ClientOperation['outcome']): number | null =>
    reasons.count(
      `requests.${outcome}`,
      countOrLowerBound(missing, operations.filter((each) => each.outcome === outcome).length),
    )
  return { ok: count('ok'), failed: count('failed'), unknown: count('unknown') }
}

export function measure(record: DrillRecord): Journal {
  const metrics = computeMetrics(record)
  const { account: accounted, acks, longest, missing, incidents, duplicated } = metrics
  const reasons = new Reasons()
  const objectives = [...objectiveResults(record, metrics), ...evaluateExpectations(record, accounted, metrics)]
  const checks = [...checksOf(record, metrics)]
  const verdict = verdictOf(objectives, checks)
  const stores = storeObjectiveInputs(metrics)
  const split = countOrLowerBound(missing, acks.length === 0 ? null : metrics.split.count, 'no write was acked')
  for (const name of ['delivered', 'appliedTwice'] as const)
    if (duplicated[name] === null)
      reasons.unknown[`duplicates.${name}`] =
        `${eventFedStores.map((store) => storeLabels[store]).join(' or ')} was not read`
  const journal: Journal = {
    schemaVersion: 1,
    verdict,
    exitCode: exitCodes[verdict],
    runbook: record.runbookName,
    seed: record.seed,
    world: record.world,
    objectives,
    epochs: [...metrics.epochs],
    rto: rtoOf(record, incidents, reasons),
    outage: {
      longestMs: reasons.timing('outage.longestMs', longest.timing),
      resolutionMs: resolutionOf(longest.timing),
      open: longest.open,
    },
    failback: failbackOf(record, metrics, reasons),
    rpo: lossByStore(record, (store) => reasons.store(`rpo.${store}`, stores[store])),
    splitBrain: {
      count: reasons.count('splitBrain.count', split),
      ms: split.count === null ? null : metrics.split.ms,
    },
    requests: requestsOf(metrics, reasons),
    duplicates: duplicated,
    falseFailovers: reasons.count('falseFailovers', metrics.falseFailovers),
    incidents: incidents.map((each, index) => incidentOf(record, metrics, each, `incidents[${index}]`, reasons)),
    unknown: reasons.unknown,
    atLeast: reasons.atLeast,
    collection: collectionOf(accounted, record.originNs),
    stalls: [...record.stalls],
    checks,
    ...reportDetails(record, metrics, reasons),
  }
  return withDataSets(journal, record.dataSets)
}
