// Formatting helpers shared by all reports.
import { faultName } from '#schema/faults/faults.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { cpuOf, reduceLoadHint } from '#judge/measure/uncertainty/starvation.ts'

/** Rounds up, so that the result is still a bound. */
export const formatErrorBound = (ms: number): string => `± ${(Math.ceil(ms * 10) / 10).toFixed(1)} ms`

export function formatPercent(ratio: number | null, digits = 0): string {
  return ratio === null ? 'unknown' : `${(ratio * 100).toFixed(digits)} %`
}

export function truncate(text: string, maxLength = 60): string {
  return text.length > maxLength ? `${text.slice(0, maxLength - 1)}…` : text
}

/** Returns a warning if machine load may have affected the results; otherwise null. */
export function busyMachineWarning({ machineLoad }: Journal): string | null {
  if (machineLoad === null) return null
  const { cpuWait, maxEventLoopLagMs } = machineLoad
  const isStarved = cpuWait !== null && cpuWait.ratio >= 0.2
  const isLate = (maxEventLoopLagMs ?? 0) >= 250
  if (!isStarved && !isLate) return null
  const symptoms = [
    ...(isStarved ? [`${cpuWait.host} waited for ${cpuOf(cpuWait)} ${formatPercent(cpuWait.ratio)} of the time`] : []),
    ...(isLate ? [`the harness event loop lagged by up to ${Math.round(maxEventLoopLagMs ?? 0)} ms`] : []),
  ]
  return `The machine was busy: ${symptoms.join(', and ')}. Latency and recovery times may be inflated; before comparing results, ${reduceLoadHint}.`
}

/** Names a fault, and the role that its target was resolved from. */
export function faultLabel({ requestedTarget, members = [], ...fault }: Journal['faults'][number]): string {
  const label = `${faultName(fault)}${requestedTarget === undefined ? '' : ` (${requestedTarget})`}`
  return members.length === 0 ? label : `${label} with ${members.join(' and ')}`
}

export function describeOwnership({ owner, tags }: Journal): readonly string[] {
  return [...(owner === null ? [] : [`owner ${owner}`]), ...(tags.length === 0 ? [] : [`tags ${tags.join(', ')}`])]
}
