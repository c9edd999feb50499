// Formats faults for `status` and `list faults`.
import { type LedgerEntry, type LinkChange, manualDrill } from '#schema/world/wan.ts'
import { alignColumns } from '#util/text-table.ts'
import type { FaultDescription, FaultParameter } from '#chaos/fault-schema.ts'

/** Left-aligns the rows in columns, and indents them below a heading. */
export function indentedColumns(rows: readonly (readonly string[])[]): readonly string[] {
  return alignColumns(rows).map((line) => `  ${line}`)
}

export function formatRoundedDuration(ms: number): string {
  return ms < 180_000 ? `${Math.round(ms / 1000)} s` : `${Math.round(ms / 60_000)} min`
}

/** @param nowNs current time on the WAN's clock; null if the WAN is unreachable */
export function faultRow(entry: LedgerEntry, nowNs: string | null): readonly string[] {
  const msUntil = (ns: string): number => Number(BigInt(ns) - BigInt(nowNs ?? ns)) / 1e6
  const leftMs = msUntil(entry.expiresNs)
  // A running drill keeps renewing a leased fault, so its expiry time would be misleading.
  const left = entry.leased === true ? 'until it is healed' : `${formatRoundedDuration(leftMs)} left`
  const times =
    entry.healingNs === undefined
      ? [`active for ${formatRoundedDuration(-msUntil(entry.injectedNs))}`, leftMs > 0 ? left : 'expired']
      : [`healing for ${formatRoundedDuration(-msUntil(entry.healingNs))}`, '']
  return [
    entry.id,
    `${entry.kind} of ${entry.target}`,
    ...(nowNs === null ? ['', ''] : times),
    entry.drill === manualDrill ? 'manual' : `drill ${entry.drill}`,
  ]
}

export function linkRow(change: LinkChange): readonly string[] {
  const settings = Object.entries(change.set).map(([name, value]) => `${name} ${String(value)}`)
  return [
    change.id,
    `${change.from.join(',')} -> ${change.to.join(',')}${change.class === undefined ? '' : ` (${change.class})`}`,
    settings.join(', '),
    change.expiresInMs === undefined ? 'until it is healed' : `${formatRoundedDuration(change.expiresInMs)} left`,
  ]
}

export function formatFaultDetails(faults: readonly FaultDescription[], lasting: FaultParameter): string {
  const blocks = faults.map(({ kind, summary, target, parameters, healedBy }) => {
    const rows = [
      ['target', target],
      ...parameters.map((parameter) => [parameter.name, describeParameter(parameter)]),
      ['healed by', healedBy],
    ]
    return [`${kind}: ${summary}`, ...indentedColumns(rows)].join('\n')
  })
  return [...blocks, `maximum duration (--for, or "for" in a runbook): ${describeParameter(lasting)}`].join('\n\n')
}

function describeParameter(parameter: FaultParameter): string {
  const notes: string[] = []
  if (parameter.choices.length > 0) notes.push(`one of ${parameter.choices.join(', ')}`)
  if (parameter.default !== null) notes.push(`default ${parameter.default}`)
  if (parameter.required) notes.push('required')
  return notes.length === 0 ? parameter.description : `${parameter.description} (${notes.join('; ')})`
}
