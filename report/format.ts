// Formatting helpers shared by all reports.
import type { Journal } from '#protocol/journal.ts'
import { type PatternName, patternNames, defaultPattern } from '#protocol/patterns/patterns.ts'
import { reduceLoadHint } from '#measure/starvation.ts'

export const phaseNames = ['detect', 'decide', 'fence', 'promote', 'steer', 'recover'] as const

export function formatPercent(ratio: number | null, digits = 0): string {
  return ratio === null ? 'unknown' : `${(ratio * 100).toFixed(digits)} %`
}

/** Examples: `1 drill`, `3 drills`. */
export function formatCount(number: number, noun: string): string {
  return `${number.toLocaleString('en-US')} ${noun}${number === 1 ? '' : 's'}`
}

export function truncate(text: string, maxLength = 60): string {
  return text.length > maxLength ? `${text.slice(0, maxLength - 1)}…` : text
}

export function formatBytes(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB']
  let value = bytes
  let unit = 0
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1000
    unit += 1
  }
  return `${value >= 100 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`
}

/** Returns a warning if machine load may have affected the results; otherwise null. */
export function busyMachineWarning({ machineLoad }: Journal): string | null {
  if (machineLoad === null) return null
  const { cpuWait, worstLateMs } = machineLoad
  const isStarved = cpuWait !== null && cpuWait.ratio >= 0.2
  const isLate = (worstLateMs ?? 0) >= 250
  if (!isStarved && !isLate) return null
  const symptoms = [
    ...(isStarved ? [`${cpuWait.host} waited for a CPU ${formatPercent(cpuWait.ratio)} of the time`] : []),
    ...(isLate ? [`the harness event loop lagged by up to ${Math.round(worstLateMs ?? 0)} ms`] : []),
  ]
  return `The machine was busy: ${symptoms.join(', and ')}. Latency and recovery times may be inflated; before comparing results, ${reduceLoadHint}.`
}

/** The journal schema does not validate the pattern name, so fall back to the default. */
export function patternOf({ topology }: Journal): PatternName {
  return patternNames.find((each) => each === topology['pattern']) ?? defaultPattern
}
