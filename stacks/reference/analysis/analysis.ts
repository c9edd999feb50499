// The metrics and checks that only the reference stack has.
import type { Check } from '#protocol/journal.ts'
import { describeRecoveryLevel, patterns } from '#services/shared/reference/patterns/patterns.ts'
import { eventFedStores, storeLabels } from '#services/shared/reference/stores.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { AckedWrite, Analysis, AnalysisInput } from '#harness/plugin.ts'
import { checkZeroCount, countAmongAcks, countOrLowerBound, type MeasuredCount } from '#protocol/counts.ts'
import { acceptedLoss } from './accepted-loss.ts'
import { countDuplicateEvents, discardedTable, divergentTable, duplicatedTable } from './order-tables.ts'
import { countFalseFailovers, epochsOf } from './epochs.ts'
import { discardedByRewinds, type DiscardedTail, divergentWrites, duplicatedEvents } from './items.ts'
import { phaseErrorMs, phasesByIncident } from './phases.ts'
import { checkStoresAgree } from './store-agreement.ts'
import { capacityTable } from './capacity-table.ts'
import { backupTable } from './backup-table.ts'

type Field = 'epoch' | 'node' | 'id' | 'key'

/** Counts the values of `field` that occur with more than one value of `other`. */
function countShared(input: AnalysisInput, field: Field, other: Field): MeasuredCount {
  const groups = [...Map.groupBy(input.acks, (ack) => ack[field]).values()]
  const shared = groups.filter((acks) => new Set(acks.flatMap((ack) => ack[other] ?? [])).size > 1)
  return countAmongAcks(input, shared.length)
}

/** Applies only to `commit: quorum`. Asynchronous commit is allowed to lose acknowledged writes. */
function checkAcksSurvive({ losses, lossDoubt }: AnalysisInput, accepted: number): Check {
  const beyond = accepted === 0 ? '' : `, excluding ${accepted} whose loss an operator accepted`
  const lost = countOrLowerBound(lossDoubt, losses.flatMap(({ writes }) => writes).length - accepted)
  return checkZeroCount('acked writes survive', lost, `acked writes lost${beyond}`)
}

const idsOf = (writes: readonly Pick<AckedWrite, 'id'>[]): readonly string[] => writes.flatMap(({ id }) => id ?? [])

function writeChecks(input: AnalysisInput<ReferenceTopology>): readonly Check[] {
  const sharedEpochs = countShared(input, 'epoch', 'node')
  const checks = [checkZeroCount('one region per epoch', sharedEpochs, 'epochs in which more than one region acked')]
  if (input.record.runbook.load.workload === 'set') {
    const sharedIds = countShared(input, 'id', 'key')
    checks.push(checkZeroCount('one order id per write', sharedIds, 'order IDs returned for more than one write'))
  }
  if (input.topology.commit === 'quorum') checks.push(checkAcksSurvive(input, acceptedLoss(input).length))
  return checks
}

/** The orders that Postgres no longer has, and about which the other stores may therefore differ. */
function goneOrders(input: AnalysisInput<ReferenceTopology>, discarded: readonly DiscardedTail[]): ReadonlySet<string> {
  const markers = idsOf(input.lostMarkers)
  if (input.topology.commit === 'quorum') return new Set([...markers, ...idsOf(acceptedLoss(input))])
  const lost = input.losses.flatMap(({ writes }) => idsOf(writes))
  return new Set([...markers, ...lost, ...discarded.flatMap(({ orderIds }) => orderIds)])
}

export function analyzeReference(input: AnalysisInput<ReferenceTopology>): Analysis {
  const { topology, record, acks } = input
  const epochs = epochsOf(topology, record)
  const falseFailovers = countFalseFailovers(record, epochs, acks)
  const duplicates = countDuplicateEvents(topology, record.finalReads)
  const unread = `${eventFedStores.map((store) => storeLabels[store]).join(' or ')} was not read`
  const deliveredTwice = countOrLowerBound(null, duplicates.delivered, unread)
  const appliedTwice = countOrLowerBound(null, duplicates.appliedTwice, unread)
  const duplicated = duplicatedEvents(record.finalReads)
  const divergent = divergentWrites(record, acks)
  const exports = discardedByRewinds(record)
  const tables = [
    patterns[topology.pattern].standby === null ? null : capacityTable(input, epochs),
    backupTable(record.events, record.load?.fromNs ?? record.originNs),
    divergentTable(divergent),
    discardedTable(exports),
    duplicatedTable(duplicated),
  ]
  const unexplained = 'epochs not explained by a fault or an operator command'
  return {
    checks: [
      ...writeChecks(input),
      checkZeroCount('events applied once', appliedTwice, 'events applied twice'),
      { ...checkZeroCount('no false failover', falseFailovers, unexplained), kind: 'liveness' },
      ...checkStoresAgree(topology, record, goneOrders(input, exports)),
    ],
    phases: phasesByIncident(input),
    tables: tables.filter((table) => table !== null).filter(({ rows }) => rows.length > 0),
    metrics: { epochs, falseFailovers, deliveredTwice, appliedTwice, phaseErrorMs: phaseErrorMs(record) },
    details: { recoveryLevel: describeRecoveryLevel(topology), duplicated, divergent, exports },
  }
}
