// The rules that verify that the drill followed its runbook, and that its measurements can be trusted.
import { type FaultRecord, isUnproven } from '#schema/journal/journal.ts'
import { overlaps, sinceMs, spanSince } from '#schema/nanoseconds.ts'
import { allLeaves } from '#schema/runbook/runbook-steps.ts'
import { formatMs } from '#schema/values.ts'
import { describeExternalFault, formatMoment } from '../measure/format.ts'
import type { Pause } from '../measure/history/pauses.ts'
import type { Drill } from '../measure/measure.ts'
import { faultsKeepingUnsyncedData } from '../measure/metrics/unsynced-data.ts'
import { type DrillRecord, executedSteps } from '../measure/record.ts'
import { policy } from '../policy.ts'
import { notRecorded, whyNotCollected, withEvidence } from './evidence.ts'
import { describeReadFailure } from '../measure/metrics/loss.ts'
import { alwaysApplies, eventAt, fail, type Outcome, outcomeOf, pass, passUnless, type Rule, unknown } from './rule.ts'
import { followsLostState } from './presentation.ts'

const repeatWhenIdle = 'repeat the drill on an idle machine'

export const drillComplete: Rule = {
  id: 'drill-complete',
  kind: 'validity',
  summary: 'The drill runs all of its steps.',
  remedy: 'Remove the cause of the interruption, and run the drill again.',
  appliesAtRest: true,
  excusedBy: [],
  presentation: { isConsequence: (_result, { journal }) => journal.interruption !== null },
  notApplicable: alwaysApplies,
  judge: ({ context: { record } }) =>
    record.interruption === null ? pass('the drill ran to its end') : unknown(record.interruption),
}

const healthyStart: Rule = {
  id: 'healthy-start',
  kind: 'validity',
  summary: 'No app exits between the end of the previous case and the start of the load.',
  remedy: 'Add a `hold` to the end of the previous case, whose fault may have caused the crash.',
  excusedBy: [],
  presentation: { dependsOnEarlierDrills: true },
  notApplicable: ({ context: { record } }) => (record.evidence.appExits === undefined ? 'no app was watched' : null),
  judge({ context: { record, load } }) {
    const exit = record.evidence.appExits!.find(({ atMs }) => atMs < load.fromMs)
    return exit === undefined
      ? pass('no app had exited')
      : unknown(`${exit.container} exited just before the load began; add a hold to the end of the previous case`)
  },
}

const loadRan: Rule = {
  id: 'load-ran',
  kind: 'validity',
  summary: 'The clients perform operations.',
  remedy: 'Read the logs of the load clients, or raise `--rate`.',
  excusedBy: [],
  notApplicable: alwaysApplies,
  judge({ context: { account, acks } }) {
    const reason = `${account.operations.length} operations, ${acks.length} acked writes`
    return account.operations.length > 0 ? pass(reason) : unknown(`${reason}; read the logs of the load clients`)
  },
}

/** Late and shed operations widen the measured ranges, so a few of them are no reason to doubt a verdict. */
const loadAsPlanned: Rule = {
  id: 'load-as-planned',
  kind: 'validity',
  summary: `In each area, most operations are sent on time, at most ${policy.maxMissingRatio * 100} % are missing, and none is unplanned. No pause of the load could hide a missed limit.`,
  remedy: 'Keep this machine awake and online, stop other work, or lower `--rate`.',
  excusedBy: [],
  notApplicable: alwaysApplies,
  judge(drill) {
    const { account, operations, pauses, load } = drill.context
    const details: string[] = []
    let total = 0
    let isUnreliable = false
    for (const [area, { planned, missing, outside, late, reason }] of account.areas) {
      const shed = operations.filter((operation) => operation.shedFor !== undefined && operation.area === area).length
      total += planned
      const counts = Object.entries({
        'that were not planned': outside,
        missing,
        'sent late by the client': late,
        'shed by the client': shed,
      }).flatMap(([label, count]) => (count === 0 ? [] : `${count} ${label}`))
      if (counts.length === 0) continue
      const ratio = planned === 0 ? 0 : (missing + late + shed) / planned
      const detail = `${area}: ${counts.join(', ')} of ${planned} (${(ratio * 100).toFixed(1)} %)`
      details.push(reason === null ? detail : `${detail}: ${reason}`)
      isUnreliable ||= outside > 0 || missing > policy.maxMissingRatio * planned || ratio > policy.maxUnsentRatio
    }
    for (const pause of pauses) {
      const hidden = whatPauseCouldHide(drill, pause)
      if (hidden === null) continue
      const length = pause.toMs === Infinity ? 'until its end' : `for ${formatMs(pause.toMs - pause.fromMs)}`
      const start = formatMs(pause.fromMs - load.fromMs)
      return unknown(
        `the load paused after ${start} ${length}, which could hide ${hidden}: ${pause.reason}; ${repeatWhenIdle}`,
      )
    }
    const reason = [`${total} operations planned`, ...details].join('; ')
    return isUnreliable ? unknown(`${reason}; lower --rate, or ${repeatWhenIdle}`) : pass(reason)
  },
}

/**
 * Describes the violation that a pause of the load could have hidden; null if there is none. Pauses during a recovery
 * need no check here, because they already widen the upper bound of the recovery time.
 */
function whatPauseCouldHide({ context: { record, acks }, incidents }: Drill, { fromMs, toMs }: Pause): string | null {
  const { objectives } = record.runbook
  const limitMs = objectives.rto ?? objectives['app-recovery'] ?? policy.stableRecoveryMs
  if (toMs - fromMs > limitMs) return 'an outage'
  const next = incidents.find(({ cause }) => fromMs < cause.t0Ms && cause.t0Ms <= toMs + policy.windowMs)
  if (next !== undefined) {
    const { kind, t0Ms } = next.cause
    // A pause just before an incident can hide lost writes, because a failover loses only the last writes before it. It
    // can also hide the start of an outage, which a watch infers from the first bad operation.
    const lastAckMs = acks.findLast(({ doneMs }) => doneMs <= t0Ms)?.doneMs ?? fromMs
    if (t0Ms - lastAckMs > Math.max(objectives.rpo ?? Infinity, policy.minOutageMs)) return 'lost writes'
    if (kind === 'outage' && t0Ms - fromMs + next.restored.highMs > limitMs) return 'the start of an outage'
  }
  const counting = executedSteps(
    record,
    allLeaves(record.runbook),
    ({ expect, action }) => expect !== undefined || (action?.kind === 'failback' && 'failback-failed' in objectives),
  )
  const counted = counting.map((step) => spanSince(record.originNs, step))
  return counted.some((span) => overlaps(span, { fromMs, toMs })) ? 'failed operations' : null
}

const eachOperationOnce: Rule = {
  id: 'each-operation-once',
  kind: 'validity',
  summary: 'No operation is recorded twice.',
  remedy: 'Unless `ops.ndjson` was edited, this is a bug in firedrill; please report it.',
  excusedBy: [],
  notApplicable: alwaysApplies,
  judge({ context: { account } }) {
    const problems = [...account.areas].flatMap(([area, { repeated }]) =>
      repeated === 0 ? [] : unknown(`${repeated} operations from ${area} were collected twice; please report this bug`),
    )
    return passUnless(problems, 'no operation was collected twice')
  },
}

const credentialsAccepted: Rule = {
  id: 'credentials-accepted',
  kind: 'validity',
  summary: "No area's last HTTP responses reject the credentials, which would look like an outage that never ends.",
  remedy: 'If a token expires, add a `login` to the workload.',
  excusedBy: [],
  notApplicable: ({ context: { record } }) =>
    record.operations.every(({ status }) => status === null) ? 'there were no HTTP responses' : null,
  judge({ context: { record } }) {
    const answered = record.operations.filter(({ status }) => status !== null)
    const [first] = [...Map.groupBy(answered, ({ area }) => area).values()].flatMap((areaOperations) => {
      const lastAccepted = areaOperations.findLastIndex(
        ({ status, stale }) => stale || (status !== 401 && status !== 403),
      )
      return areaOperations[lastAccepted + 1] ?? []
    })
    if (first === undefined) return pass('the last response in each area accepted them')
    return unknown(
      `the ${first.status === 401 ? 'credentials' : 'requests'} were rejected (status ${first.status}) from ${formatMoment(record, first.doneNs)} until the end of the load; if a token has expired, add a login to the workload`,
    )
  },
}

const faultsActive: Rule = {
  id: 'faults-active',
  kind: 'validity',
  summary:
    'Every fault takes effect, and stays active until its heal or, without a `heal` step, until its `for` runs out.',
  remedy: "Check the fault's target and duration, and that nothing else restarts its containers.",
  appliesAtRest: true,
  excusedBy: ['host-loss'],
  notApplicable: alwaysApplies,
  judge({ context: { record } }) {
    const healed = new Set(allLeaves(record.runbook).flatMap(({ step }) => step.heal ?? []))
    const own = record.faults.filter(({ outside }) => !outside)
    const problems = own.flatMap((fault) => findFaultProblem(record, fault, healed) ?? [])
    const lasting = own.flatMap(({ id, momentary }) => (momentary ? [] : id))
    return passUnless(problems, lasting.join(', ') || 'no persistent faults')
  },
}

/** @param healed the IDs of the faults that have a `heal` step */
function findFaultProblem(record: DrillRecord, fault: FaultRecord, healed: ReadonlySet<string>): Outcome | null {
  const { id, momentary, endedNs, endedBy, healBeganNs, unmonitoredMs, survivingConnections } = fault
  if (isUnproven(fault)) return unknown(`${id}: ${endedBy}; check the fault's target`)
  const mayEnd = momentary || (fault.expired === true && !healed.has(id))
  if (!mayEnd && endedNs !== null && (healBeganNs === null || BigInt(endedNs) < BigInt(healBeganNs))) {
    const heal = healBeganNs === null ? 'it was never healed' : `its heal began ${formatMoment(record, healBeganNs)}`
    const reason = `${id} had ended by ${formatMoment(record, endedNs)} (${endedBy ?? 'cause unknown'}), ${heal}`
    return fail(reason, [eventAt(sinceMs(record.originNs, endedNs))])
  }
  if (survivingConnections !== undefined)
    return unknown(`not tested: idle connections, because ${id} could not close ${survivingConnections} of them`)
  if (healed.has(id) && endedNs === null && healBeganNs === null) return unknown(`no heal was recorded for ${id}`)
  if (!momentary && unmonitoredMs > policy.maxUnmonitoredMs)
    return unknown(`${id} could not be monitored for ${formatMs(unmonitoredMs)}; ${repeatWhenIdle}`)
  return null
}

const permanentFaultsHealed: Rule = {
  id: 'permanent-faults-healed',
  kind: 'validity',
  summary: 'The faults that last through the final reads are healed afterwards.',
  remedy: 'Run `firedrill fault heal`.',
  appliesAtRest: true,
  excusedBy: [],
  notApplicable: ({ context: { record } }) =>
    record.faults.some(({ permanent }) => permanent)
      ? whyNotCollected(record, record.evidence.permanentHealErrors)
      : 'no fault was permanent',
  judge: withEvidence('permanentHealErrors', (errors) =>
    errors.length === 0
      ? pass('they were healed after the reads')
      : unknown(`${errors.join('; ')}; run \`firedrill fault heal\``),
  ),
}

const noInterference: Rule = {
  id: 'no-interference',
  kind: 'validity',
  summary: 'Nothing but the drill disturbs the world, and the drill can monitor it throughout.',
  remedy:
    'Do not stop, pause or change containers during a drill. If the world could not be monitored, Docker was probably overloaded; stop other work on the machine, and run the drill again.',
  appliesAtRest: true,
  excusedBy: [],
  notApplicable: ({ context: { record } }) => whyNotCollected(record, record.evidence.unmonitoredMs),
  judge({ context: { record } }) {
    const found = record.faults.filter(({ outside }) => outside).map((fault) => describeExternalFault(record, fault))
    if (found.length > 0) return unknown(`external interference: ${found.join('; ')}; repeat the drill without it`)
    const { unmonitoredMs } = record.evidence
    if (unmonitoredMs === undefined) return notRecorded()
    if (unmonitoredMs > policy.maxUnmonitoredMs)
      return unknown(`the world could not be monitored for ${formatMs(unmonitoredMs)}; ${repeatWhenIdle}`)
    return pass('no external interference was detected')
  },
}

const oneClock: Rule = {
  id: 'one-clock',
  kind: 'validity',
  summary: "Every process that records times reads the WAN's monotonic clock, or one with a known offset from it.",
  remedy: 'Check that the named containers respond, and that they have no time namespace of their own.',
  excusedBy: [],
  notApplicable: alwaysApplies,
  judge: withEvidence('clocks', ({ confirmed, unconfirmed }, { context: { record } }) => {
    if (unconfirmed.length > 0)
      return unknown(
        `could not confirm that all processes agree with the WAN's clock: the clock skew of ${unconfirmed.join(', ')} is unknown; check that they respond`,
      )
    const clock = record.environment?.hosts
      ? 'the hub, or one with a known offset'
      : 'the same kernel, so there is no clock skew'
    return pass(`${confirmed} processes read the monotonic clock of ${clock}`)
  }),
}

const linkDelays: Rule = {
  id: 'link-delays',
  kind: 'validity',
  summary: 'With several hosts, no real path takes longer than the link that it emulates.',
  remedy: 'Raise the round-trip time in the topology, or use hosts that are closer to each other.',
  excusedBy: [],
  notApplicable: ({ context: { record } }) =>
    record.evidence.shortLinks === undefined && !record.environment?.hosts ? 'there is only one host' : null,
  judge: withEvidence('shortLinks', (shortLinks) =>
    shortLinks.length === 0
      ? pass('no real path was too long')
      : unknown(`${shortLinks.join('; ')}; raise the round-trip time in the topology`),
  ),
}

export const storesRead: Rule = {
  id: 'stores-read',
  kind: 'validity',
  summary: 'After the drill, the primary can be read, and so can any other store in every region that has it.',
  remedy: 'Check why the store does not answer. Without it, lost writes cannot be counted.',
  excusedBy: [],
  presentation: { isConsequence: followsLostState },
  notApplicable: ({ context: { record, stack } }) =>
    stack.isAvailabilityOnly ? 'the workload does not write' : whyNotCollected(record, record.evidence.readFailures),
  judge: withEvidence('readFailures', (failures, { context: { record }, losses }) => {
    // The reader may have skipped a store without noticing.
    const skipped = losses.flatMap(({ unread }) => (unread === null ? [] : { reason: unread, isSystemAtFault: true }))
    const described = failures.map((failure) => ({ ...failure, reason: describeReadFailure(record, failure.reason) }))
    const problems = (failures.length > 0 ? described : skipped).map((failure) =>
      record.interruption === null ? outcomeOf(failure) : unknown(failure.reason),
    )
    return passUnless(problems, 'the primary, and any other stores in every region that has them')
  }),
}

const dataOnRealDisks: Rule = {
  id: 'data-on-real-disks',
  kind: 'validity',
  summary: "If a drill uses real disks, its faults reach all of a member's data.",
  remedy: 'Put the data in a volume that only its region uses, and temporary files in a tmpfs.',
  excusedBy: [],
  notApplicable: ({ context: { record } }) =>
    record.faults.every(({ offDisks }) => offDisks === undefined) ? 'no fault affected a real disk' : null,
  judge({ context }) {
    const others = context.record.faults.filter(({ cutsPower }) => !cutsPower)
    const places = new Set([...faultsKeepingUnsyncedData(context), ...others].flatMap(({ offDisks = [] }) => offDisks))
    if (places.size === 0) return pass('no data outside the real disks affected the result')
    return unknown(
      `the fault missed data outside the real disks: ${[...places].join('; ')}. Put the data in a volume that only its region uses, and temporary files in a tmpfs`,
    )
  },
}

export const validityRules: readonly Rule[] = [
  drillComplete,
  healthyStart,
  loadRan,
  loadAsPlanned,
  eachOperationOnce,
  credentialsAccepted,
  faultsActive,
  permanentFaultsHealed,
  noInterference,
  oneClock,
  linkDelays,
  storesRead,
  dataOnRealDisks,
]
