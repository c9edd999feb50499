// The part of `status` that comes from the object stores. Needs no primary.
import type { DataSetView } from '../control/data-set-view.ts'
import { type DamageSummary, describeDamage, readDamage, summarizeDamage } from '../control/object-damage.ts'
import { describeGap, isOpenGap, readRecoveryWindows, type StoreWindow } from '../control/recovery-windows.ts'

/** Damage in every store counts as a risk for this long even if it was repaired, because its cause may still be active. */
const riskForMs = 60_000

export interface RecoveryStatus {
  readonly dataSet: string
  /** Omits the stores that do not respond. */
  readonly windows: readonly StoreWindow[]
  readonly risks: readonly string[]
  /** Gaps before a newer backup, unusable backups, and other damage. */
  readonly notes: readonly string[]
}

export async function readRecoveryStatus(view: DataSetView, timeoutMs: number): Promise<RecoveryStatus> {
  const [windows, reports] = await Promise.all([readRecoveryWindows(view, timeoutMs), readDamage(view)])
  const damage = summarizeDamage(reports, view.topology.regions.length)
  return { dataSet: view.dataSet.name, windows, ...assessRecovery(windows, damage) }
}

export function assessRecovery(
  windows: readonly StoreWindow[],
  damage: readonly DamageSummary[],
): Pick<RecoveryStatus, 'risks' | 'notes'> {
  const isRisk = ({ isInEveryStore, ageMs }: DamageSummary): boolean => isInEveryStore && ageMs < riskForMs
  const risks = [...describeDamage(damage.filter(isRisk))]
  const notes = [...describeDamage(damage.filter((each) => !isRisk(each)))]
  for (const window of windows) {
    const store = `objects.${window.region}`
    for (const gap of window.gaps) (isOpenGap(window, gap) ? risks : notes).push(`${store}: ${describeGap(gap)}`)
    notes.push(...window.errors.map((error) => `${store}: ${error}`))
  }
  return { risks, notes }
}
