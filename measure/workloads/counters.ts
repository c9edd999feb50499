// The workload `counter`: whether what reads saw can have been. A replica may be behind, so a total may be old. But every region has the
// orders in the order of their commits: who counts one counts all that were acked before it was sent.
import type { Check } from '#protocol/journal.ts'
import { mustBeNone } from '#runbook/objectives.ts'
import { givenUpBelow } from '../causes.ts'
import { countedWith, type Figures } from '../figures.ts'
import type { AckedWrite, ClientOperation } from '../history.ts'
import type { DrillRecord } from '../record/record.ts'
import { firstAbove, firstAtOrAbove } from '../sorted.ts'

/** Acks that nothing may take back: with `commit: quorum` all but those of epochs that an operator gave up with their disks. */
function lastingAcks(record: DrillRecord, acks: readonly AckedWrite[]): readonly AckedWrite[] {
  const below = givenUpBelow(record)
  return record.runbook.topology.commit === 'quorum' ? acks.filter(({ epoch }) => epoch >= below) : []
}

/** Sorted times by counter, with which the keys of adds begin. */
function timesOf<Add extends ClientOperation>(
  adds: readonly Add[],
  timeOf: (add: Add) => number,
): ReadonlyMap<string, readonly number[]> {
  const byCounter = Map.groupBy(adds, ({ key }) => key.slice(0, key.indexOf('/')))
  const sorted = (all: readonly Add[]): readonly number[] => all.map(timeOf).toSorted((one, other) => one - other)
  return new Map([...byCounter].map(([counter, all]) => [counter, sorted(all)]))
}

export function countersAddUp(record: DrillRecord, { acks, missing, operations, scene }: Figures): Check {
  const lasting = lastingAcks(record, acks)
  const ackedMs = timesOf(lasting, ({ doneMs }) => doneMs)
  const sentMsOf = new Map(lasting.map(({ writeId, sentMs }) => [writeId, sentMs]))
  const maybeDone = operations.filter(({ kind, outcome }) => kind === 'write' && outcome !== 'failed')
  const maybeDoneMs = timesOf(maybeDone, ({ sentMs }) => sentMs)

  const impossible = operations.filter(({ key, doneMs, writeId, total }) => {
    // What a client sent after the load's end is not in the record, and may have been counted.
    if (total === undefined || doneMs > scene.load.toMs) return false
    const latestMs = sentMsOf.get(writeId ?? '')
    const least = latestMs === undefined ? 0 : firstAtOrAbove(ackedMs.get(key) ?? [], latestMs) + 1
    // An operation that nobody collected may have been an add.
    const most = missing === null ? firstAbove(maybeDoneMs.get(key) ?? [], doneMs) : Number.POSITIVE_INFINITY
    return total < least || total > most
  })
  return mustBeNone(
    'counters add up',
    countedWith(missing, impossible.length),
    'reads that saw fewer or more adds than there can have been',
  )
}
