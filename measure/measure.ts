// From a drill's record to its journal. Pure: the same record gives the same journal. What each figure means is in docs/reference/measuring.md.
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
import { derivedStores, fedByEvents, ofStores, storeLabels, type StoreName, storeNames } from '#protocol/stores.ts'
import { allLeaves, methodLeaves } from '#runbook/method.ts'
import { parameterValues } from '#runbook/parameters.ts'
import {
  eachOperationOnce,
  faultsInForce,
  loadAsPlanned,
  noUnexplainedOutage,
  recordedChecks,
  serviceIsBack,
  steadyOtherwise,
  storesAgree,
  unrecorded,
} from './checks.ts'
import { givenUpBelow } from './causes.ts'
import { collectionOf } from './collection.ts'
import { judgeExpectations } from './expectations.ts'
import { sinceMs, type ClientOperation } from './history.ts'
import { type IncidentMeasured } from './incidents.ts'
import { withDataSets } from './data-sets.ts'
import { divergentWrites, duplicatedEvents, thrownAway } from './items.ts'
import { lossByStore, nothingKnown, notMeasured, sharedWriteIds } from './loss.ts'
import { machineLoadOf } from './machine.ts'
import {
  isOfDrill,
  judgeObjectives,
  mustBeNone,
  mustBeZero,
  verdictOf,
  type Counted,
  type DemandedStore,
} from '#runbook/objectives.ts'
import { phasesOf } from './phases.ts'
import type { DrillRecord } from './record/record.ts'
import { windowMs } from './service.ts'
import { workloads } from './workloads/workloads.ts'
import { sharedEpochs } from './split-brain.ts'
import { staleReads } from './stale-reads.ts'
import { resolutionOf, unknownTiming, worstOf, type Timing } from '#runbook/timing.ts'
import {
  computeFigures,
  countedWith,
  demandedIncident,
  demandedStores,
  failedIn,
  thresholdsOf,
  type Figures,
} from './figures.ts'

/** Whether every such order of the method was left out for this data set, as it would have moved nothing: a step without an action. */
function areLeftOut({ runbook, steps }: DrillRecord, isSuch: (kind: ActionSpec['kind']) => boolean): boolean {
  const ordered = methodLeaves(runbook).flatMap(({ at, step }) =>
    step.action !== undefined && isSuch(step.action.kind) ? [at] : [],
  )
  const taken = steps.filter(({ at }) => ordered.includes(at))
  return taken.length > 0 && taken.every(({ action }) => action === null)
}

function judgedObjectives(record: DrillRecord, figures: Figures): readonly ObjectiveResult[] {
  const stores = demandedStores(figures)
  const { scene, account: accounted, incidents } = figures
  const fewest = Math.min(...[...accounted.areas.values()].map(({ planned }) => planned))
  const lastsMs = scene.load.toMs - scene.load.fromMs
  return judgeObjectives(record.runbook.objectives, {
    incidents: incidents.map((each) => demandedIncident(record, figures, each)),
    longestGap: figures.longest.timing,
    longestGapExcuse: figures.longest.excuse,
    stores: ofStores(storesIn(record.runbook.topology, storeNames), (store) => stores[store]),
    interruption: record.interruption,
    hasOneRegion: record.runbook.topology.regions.length === 1,
    isSpared: {
      failbacks: areLeftOut(record, (kind) => kind === 'failback'),
      moves: areLeftOut(record, (kind) => kind !== 'failback'),
    },
    meanGapMs: Number.isFinite(fewest) && fewest > 0 ? lastsMs / fewest : null,
  })
}

/** Writes that a final primary does not have, though they may have been seen: lost, or thrown away in a rewind. */
function goneWrites(record: DrillRecord, lostIds: readonly string[]): ReadonlySet<string> {
  return new Set([...lostIds, ...thrownAway(record).flatMap(({ orderIds }) => orderIds)])
}

/** Writes that an operator gave up by name, since disks were lost: those that the epoch lacks that he had begun, of lower ones. */
function acceptedLoss(record: DrillRecord, { losses, incidents }: Figures): readonly string[] {
  const below = givenUpBelow(record)
  return incidents
    .filter(({ cause }) => cause.acceptsLoss)
    .flatMap(({ cause }) => losses.postgres.writes.get(cause.id) ?? [])
    .flatMap(({ epoch, writeId }) => (epoch < below ? [writeId] : []))
}

/** With `commit: quorum`; asynchronous commits may lose what they have acked. */
function ackedSurvive({ count, atLeast, unknown }: Counted, accepted: number): Check {
  const beyond = accepted === 0 ? '' : `, beside ${accepted} whose loss an order accepted`
  return mustBeNone(
    'acked writes survive',
    { count: count === null ? null : count - accepted, atLeast: Math.max(0, atLeast - accepted), unknown },
    `acked writes that are gone${beyond}`,
  )
}

function checksOf(record: DrillRecord, figures: Figures): readonly Check[] {
  const { operations, acks, losses, missing, account: accounted, incidents } = figures
  const known = acks.length === 0 ? null : missing
  const ofAcks = (count: number): Counted =>
    acks.length === 0 ? { count: null, atLeast: 0, unknown: 'no write was acked' } : countedWith(known, count)
  const stores = demandedStores(figures)
  const lost = { count: stores.postgres.lostCount, atLeast: stores.postgres.atLeast, unknown: stores.postgres.unknown }
  const accepted = acceptedLoss(record, figures)
  const healed = new Set(allLeaves(record.runbook).flatMap(({ step }) => step.heal ?? []))
  return [
    {
      name: 'load ran',
      status: operations.length > 0 ? 'pass' : 'unknown',
      reason: `${operations.length} operations, ${acks.length} acked writes`,
    },
    loadAsPlanned(accounted),
    eachOperationOnce(accounted),
    mustBeNone('no split brain', ofAcks(figures.split.count), 'writes acked under an epoch that was over'),
    mustBeNone('one region per epoch', ofAcks(sharedEpochs(acks).length), 'epochs in which more than one region acked'),
    mustBeNone(
      'one order id per write',
      ofAcks(sharedWriteIds(acks).length),
      'order ids that acks of several writes name',
    ),
    ...workloads[record.runbook.load.workload].checks(record, figures),
    ...(record.runbook.topology.commit === 'quorum' ? [ackedSurvive(lost, accepted.length)] : []),
    mustBeNone(
      'refused writes stay away',
      countedWith(missing, losses.refused?.length ?? null),
      'refused writes that were done',
    ),
    mustBeZero('events applied once', figures.duplicated.appliedTwice, 'events applied twice'),
    mustBeNone('no false failover', figures.falseFailovers, 'epochs that neither a fault nor an order explains'),
    faultsInForce(record, healed),
    noUnexplainedOutage(record, figures.scene, incidents, record.runbook.objectives['unexplained-incidents'] ?? 0),
    steadyOtherwise(figures.noisy, thresholdsOf(record)),
    ...serviceIsBack(record, figures.scene, incidents),
    ...storesAgree(
      record,
      record.runbook.topology.commit === 'async' ? goneWrites(record, losses.postgres.lostIds) : new Set(accepted),
    ),
    ...(record.interruption === null
      ? []
      : [{ name: 'drill complete', status: 'unknown' as const, reason: record.interruption }]),
    ...recordedChecks(record),
    ...unrecorded(record),
  ]
}

/** Numbers with the reasons of those that are unknown, by their paths. */
class Reasons {
  readonly unknown: Record<string, string> = {}
  readonly atLeast: Record<string, number> = {}

  timing(path: string, timing: Timing): number | null {
    if (timing.unknown !== null) this.unknown[path] = timing.unknown
    return timing.ms
  }

  /** One that never came is unknown, and longer than what was seen. */
  firstWrite(path: string, timing: Timing): number | null {
    if (timing.stillOutMs !== null) {
      this.unknown[path] = 'no write was acked again until the load ended'
      this.atLeast[path] = timing.stillOutMs
    }
    return this.timing(path, timing)
  }

  count(path: string, { count, atLeast, unknown }: Counted): number | null {
    if (count === null) {
      this.unknown[path] = unknown ?? 'not measured'
      if (atLeast > 0) this.atLeast[path] = atLeast
    }
    return count
  }

  store(path: string, { lostCount, windowMs, atLeast, unknown }: DemandedStore): StoreLoss {
    this.count(`${path}.lostCount`, { count: lostCount, atLeast, unknown })
    if (lostCount !== null && windowMs === null)
      this.unknown[`${path}.windowMs`] = 'no fault or order is known by which the writes were lost'
    return { lostCount, windowMs }
  }
}

function areasOf(incident: IncidentMeasured, path: string, reasons: Reasons): Incident['areas'] {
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

/** Of an incident whose first write is known; `restoredMs` null: the phases end with that. */
function phasesIn(
  record: DrillRecord,
  { cause, firstWrite, firstAck }: IncidentMeasured,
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
  figures: Figures,
  incident: IncidentMeasured,
  path: string,
  reasons: Reasons,
): Incident {
  const { cause, untilMs, firstWrite, restored, gap, isGapOpen } = incident
  const { losses, missing, unsure, acks } = figures
  const split = figures.split.acks.filter(({ doneMs }) => doneMs >= cause.t0Ms && doneMs < untilMs)
  const times = split.map(({ doneMs }) => doneMs)
  const splitCount = countedWith(missing, acks.length === 0 ? null : split.length, 'no write was acked')
  const lossOf = (name: StoreName): StoreLoss => {
    const report = losses[name]
    const loss =
      report === nothingKnown || report.loss.lostCount === null
        ? notMeasured
        : (report.byIncident.get(cause.id) ?? { lostCount: 0, windowMs: 0 })
    const { count, atLeast, unknown } = countedWith(unsure[name], loss.lostCount, 'it was not read')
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
    failed: reasons.count(`${path}.failed`, failedIn(figures, incident)),
    rpo: lossByStore(record, lossOf),
    splitBrain: {
      count: reasons.count(`${path}.splitBrain.count`, splitCount),
      ms: splitCount.count === null ? null : Math.max(0, ...times) - Math.min(...(times.length === 0 ? [0] : times)),
    },
  }
}

/** An order that was refused, after which service went on: that is no figure. */
function movedNothing({ cause, restored }: IncidentMeasured): boolean {
  return cause.refused && restored.ms === 0
}

function isJudged(incident: IncidentMeasured): boolean {
  return isOfDrill(incident.cause.kind) && !movedNothing(incident)
}

/** The worst of those that `rto` is demanded of; a drill of failbacks alone has none. */
function headlineOf(incidents: readonly IncidentMeasured[]): IncidentMeasured | null {
  const others = incidents.filter(isJudged)
  const worst = worstOf(others.map(({ restored }) => restored))
  return others.find(({ restored }) => restored === worst) ?? null
}

function rtoOf(record: DrillRecord, incidents: readonly IncidentMeasured[], reasons: Reasons): Journal['rto'] {
  const worst = headlineOf(incidents)
  if (worst === null) {
    if (incidents.some(({ cause }) => isOfDrill(cause.kind)))
      for (const path of ['rto.firstWriteMs', 'rto.restoredMs']) reasons.unknown[path] = 'the order was refused'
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
  // Service may have taken longest to come back in an outage in which the role did not move.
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

function failbackOf(record: DrillRecord, figures: Figures, reasons: Reasons): Journal['failback'] {
  const all = figures.incidents.filter(({ cause }) => cause.kind === 'failback')
  const done = all.filter((each) => !movedNothing(each))
  const worst = worstOf(done.map(({ gap }) => gap))
  const shown = done.find(({ gap }) => gap === worst)
  if (worst === null || shown === undefined) {
    // Where there was none, there is nothing that could be known.
    if (all.length > 0)
      for (const path of ['failback.outageMs', 'failback.failed']) reasons.unknown[path] = 'the order was refused'
    return { outageMs: null, open: false, failed: null, phases: noPhases }
  }
  const counts = done.map((each) => failedIn(figures, each))
  const most = Math.max(...counts.map(({ atLeast }) => atLeast))
  const unknown = counts.find(({ count }) => count === null)?.unknown ?? null
  return {
    outageMs: reasons.timing('failback.outageMs', worst),
    open: shown.isGapOpen && worst.ms !== null,
    failed: reasons.count('failback.failed', { count: unknown === null ? most : null, atLeast: most, unknown }),
    phases: phasesIn(record, shown, null, 'failback', reasons),
  }
}

/** The part of the journal that is for people and for reports. */
function forPeople(
  record: DrillRecord,
  { losses, served, acks, incidents, missing, scene }: Figures,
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
    staleReads: reasons.count('staleReads', countedWith(missing, served.length === 0 ? null : staleReads(served))),
    wanBytes: record.wanBytes,
    faults: [...record.faults],
    steps: record.steps.map(({ at, title, kind, fromNs, toNs, failed }) => ({ at, title, kind, fromNs, toNs, failed })),
    lost: {
      postgres: [...losses.postgres.lostIds],
      ...ofStores(derivedStores, (store) => [...losses[store].missing]),
    },
    duplicated: duplicatedEvents(record.finalReads),
    divergent: divergentWrites(record, acks),
    refusedButPresent: [...(losses.refused ?? [])],
    exports: thrownAway(record),
    command: record.command,
    environment: record.environment,
    machineLoad: record.samples.length === 0 ? null : machineLoadOf(record.samples, scene),
    interruption: record.interruption,
  }
}

function requestsOf({ operations, missing }: Figures, reasons: Reasons): Journal['requests'] {
  const count = (outcome: ClientOperation['outcome']): number | null =>
    reasons.count(
      `requests.${outcome}`,
      countedWith(missing, operations.filter((each) => each.outcome === outcome).length),
    )
  return { ok: count('ok'), failed: count('failed'), unknown: count('unknown') }
}

export function measure(record: DrillRecord): Journal {
  const figures = computeFigures(record)
  const { account: accounted, acks, longest, missing, incidents, duplicated } = figures
  const reasons = new Reasons()
  const objectives = [...judgedObjectives(record, figures), ...judgeExpectations(record, accounted, figures)]
  const checks = [...checksOf(record, figures)]
  const verdict = verdictOf(objectives, checks)
  const stores = demandedStores(figures)
  const split = countedWith(missing, acks.length === 0 ? null : figures.split.count, 'no write was acked')
  for (const name of ['delivered', 'appliedTwice'] as const)
    if (duplicated[name] === null)
      reasons.unknown[`duplicates.${name}`] =
        `${fedByEvents.map((store) => storeLabels[store]).join(' or ')} was not read`
  const journal: Journal = {
    schemaVersion: 1,
    verdict,
    exitCode: exitCodes[verdict],
    runbook: record.runbookName,
    seed: record.seed,
    world: record.world,
    objectives,
    epochs: [...figures.epochs],
    rto: rtoOf(record, incidents, reasons),
    outage: {
      longestMs: reasons.timing('outage.longestMs', longest.timing),
      resolutionMs: resolutionOf(longest.timing),
      open: longest.open,
    },
    failback: failbackOf(record, figures, reasons),
    rpo: lossByStore(record, (store) => reasons.store(`rpo.${store}`, stores[store])),
    splitBrain: {
      count: reasons.count('splitBrain.count', split),
      ms: split.count === null ? null : figures.split.ms,
    },
    requests: requestsOf(figures, reasons),
    duplicates: duplicated,
    falseFailovers: reasons.count('falseFailovers', figures.falseFailovers),
    incidents: incidents.map((each, index) => incidentOf(record, figures, each, `incidents[${index}]`, reasons)),
    unknown: reasons.unknown,
    atLeast: reasons.atLeast,
    collection: collectionOf(accounted, record.originNs),
    stalls: [...record.stalls],
    checks,
    ...forPeople(record, figures, reasons),
  }
  return withDataSets(journal, record.dataSets)
}
