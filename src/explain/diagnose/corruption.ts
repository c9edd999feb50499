// Attributes reused IDs, duplicate rows and wrong values to an incident.
import { type ClientOperation, toClientOperation } from '#judge/measure/history/operations.ts'
import { findReusedIds } from '#judge/measure/metrics/reused-ids.ts'
import type { Diagnosis } from '#schema/journal/diagnosis.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import type { Outage } from './outage.ts'

/** A write belongs to the last incident that began before it completed, or else to the first. */
function isOwn({ context: { causes }, incident }: Outage, { doneMs }: ClientOperation): boolean {
  return (causes.findLast(({ t0Ms }) => t0Ms <= doneMs) ?? causes[0])?.id === incident.cause.id
}

function ownWrites(outage: Outage, keys: readonly string[] = []): readonly ClientOperation[] {
  const { markers = [], operations, originNs } = outage.context.record
  const wanted = new Set(keys)
  return [...markers, ...operations]
    .filter(({ kind, key }) => kind === 'write' && wanted.has(key))
    .map((write) => toClientOperation(write, originNs))
    .filter((write) => isOwn(outage, write))
}

function reusedIds(outage: Outage, service: string): readonly string[] {
  const { context, newPrimary } = outage
  const groups = (findReusedIds(context) ?? []).filter((group) => isOwn(outage, group.at(-1)!))
  if (groups.length === 0) return []
  const summary = `Clients received ${formatCount(groups.length, 'ID')} from ${service} that earlier writes already had`
  const areLost = groups.every(([first]) => context.record.finalReads.primary?.keys.has(first!.key) === false)
  if (!areLost) return [summary]
  return [
    `${summary}. ${newPrimary?.service ?? 'The database'} lacked those writes, so their IDs now refer to other data`,
  ]
}

function duplicateRows(outage: Outage, service: string): readonly string[] {
  const writes = ownWrites(outage, outage.context.record.finalReads.badRows?.duplicated)
  if (writes.length === 0) return []
  const summary = `The database has several rows for ${formatCount(writes.length, 'write')} that ${service} received once`
  const { t0Ms, durationMs } = outage
  const wereInterrupted = writes.every(({ sentMs, doneMs }) => doneMs >= t0Ms && sentMs <= t0Ms + durationMs)
  return [wereInterrupted ? `${summary}, which suggests a retry after the reply to a commit was lost` : summary]
}

function wrongValues(outage: Outage, service: string): readonly string[] {
  const writes = ownWrites(outage, outage.context.record.finalReads.badRows?.altered)
  if (writes[0] === undefined) return []
  const offsetMs = writes[0].sentMs - outage.t0Ms
  const time = `${formatMs(Math.abs(offsetMs))} ${offsetMs < 0 ? 'before' : 'after'} the incident began`
  return [
    `Another value is stored for ${formatCount(writes.length, 'write')} to ${service}; the first was sent ${time}`,
  ]
}

export function corruptionCauses(outage: Outage): Diagnosis['causes'] {
  const service = outage.context.stack.writeHosts?.join(' or ') ?? 'the service'
  return [reusedIds, duplicateRows, wrongValues]
    .flatMap((describe) => describe(outage, service))
    .map((summary) => ({ topic: 'corruption', summary, evidence: null, setting: null }))
}
