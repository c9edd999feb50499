// The metrics and checks that only the reference stack has.
import type { Check } from '#protocol/journal.ts'
import { firstDataSet } from '#services/shared/reference/data-set.ts'
import { regionsWith } from '#services/shared/reference/hosts.ts'
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import { eventFedStores, storeLabels } from '#services/shared/reference/stores.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Analysis, StackResults } from '#harness/measure/analysis.ts'
import type { History } from '#harness/measure/history/history.ts'
import type { AckedWrite } from '#harness/measure/history/operations.ts'
import type { DrillMetrics } from '#harness/measure/uncertainty/uncertainty.ts'
import { countAmongAcks, type Reasons } from '#harness/measure/verdict/reasons.ts'
import { checkZeroCount, countOrLowerBound, type MeasuredCount } from '#harness/measure/verdict/evaluate-objective.ts'
import { acceptedLoss, lastAcceptedLossEpoch } from './accepted-loss.ts'
import { countDuplicateEvents } from './duplicates.ts'
import { countFalseFailovers, epochsOf } from './epochs.ts'
import { discardedByRewinds, divergentWrites, duplicatedEvents } from './items.ts'
import { controllerPhaseEnds } from './phases.ts'
import { checkStoresAgree } from './store-agreement.ts'

type Field = 'epoch' | 'node' | 'id' | 'key'

/** Counts the values of `field` that occur with more than one value of `other`. */
function countShared(history: History, field: Field, other: Field): MeasuredCount {
  const groups = [...Map.groupBy(history.acks, (ack) => ack[field]).values()]
  const shared = groups.filter((acks) => new Set(acks.flatMap((ack) => ack[other] ?? [])).size > 1)
  return countAmongAcks(history, shared.length)
}

/** Applies only to `commit: quorum`. Asynchronous commit is allowed to lose acknowledged writes. */
function checkAcksSurvive({ context, stores }: DrillMetrics, accepted: number): Check {
  const beyond = accepted === 0 ? '' : `, excluding ${accepted} whose loss an operator accepted`
  const lost = countOrLowerBound(stores['postgres']?.unknown ?? null, (context.lost?.length ?? 0) - accepted)
  return checkZeroCount('acked writes survive', lost, `acked writes lost${beyond}`)
}

const idsOf = (writes: readonly Pick<AckedWrite, 'id'>[]): readonly string[] => writes.flatMap(({ id }) => id ?? [])

function results(topology: ReferenceTopology, metrics: DrillMetrics, reasons: Reasons): StackResults {
  const { context } = metrics
  const { record, acks, lost } = context
  const epochs = epochsOf(topology, record)
  const falseFailovers = countFalseFailovers(record, epochs, acks)
  const duplicates = countDuplicateEvents(topology, record.finalReads)
  const unread = `${eventFedStores.map((store) => storeLabels[store]).join(' or ')} was not read`
  for (const [name, count] of Object.entries(duplicates))
    if (count === null) reasons.unknown[`duplicates.${name}`] = unread
  const exports = discardedByRewinds(record)
  const accepted = acceptedLoss(context)
  const isQuorum = topology.commit === 'quorum'
  const gone = isQuorum ? idsOf(accepted) : [...idsOf(lost ?? []), ...exports.flatMap(({ orderIds }) => orderIds)]
  const [sharedEpochs, sharedIds] = [countShared(context, 'epoch', 'node'), countShared(context, 'id', 'key')]
  const uniqueIds = checkZeroCount('one order id per write', sharedIds, 'order IDs returned for more than one write')
  const appliedTwice = countOrLowerBound(null, duplicates.appliedTwice, unread)
  return {
    checks: [
      checkZeroCount('one region per epoch', sharedEpochs, 'epochs in which more than one region acked'),
      ...(context.consistency === undefined ? [uniqueIds] : []),
      ...(isQuorum ? [checkAcksSurvive(metrics, accepted.length)] : []),
      checkZeroCount('events applied once', appliedTwice, 'events applied twice'),
      {
        ...checkZeroCount(
          'no false failover',
          falseFailovers,
          'epochs not explained by a fault or an operator command',
        ),
        kind: 'liveness',
      },
      ...checkStoresAgree(topology, record, new Set([...gone, ...idsOf(context.lostMarkers)])),
    ],
    journal: {
      epochs: [...epochs],
      falseFailovers: reasons.count('falseFailovers', falseFailovers),
      duplicates,
      duplicated: duplicatedEvents(record.finalReads),
      divergent: divergentWrites(record, acks),
      exports,
    },
  }
}

export const referenceAnalysis: Analysis<ReferenceTopology> = {
  firstDataSet,
  regionsWith,
  throttledServices: ({ pattern }) => Object.keys(patterns[pattern].standby?.cpus ?? {}),
  durableFromEpoch: ({ commit }, record) => (commit === 'quorum' ? lastAcceptedLossEpoch(record) : null),
  phaseEnds: controllerPhaseEnds,
  results,
}
