import type { Schedule } from './schedule.ts'
import type { ScheduleOutcome } from './run.ts'
import { invariants } from './violation.ts'
import { print } from '#cli/shared.ts'

export function printSchedule({ faults, ...settings }: Schedule): void {
  print(`schedule ${JSON.stringify(settings)}`)
  for (const fault of faults) print(`fault ${JSON.stringify(fault)}`)
}

/** @returns the exit code */
export function printScheduleOutcome({ violation, simulatedMs, faults, acks }: ScheduleOutcome): number {
  print(`${simulatedMs} ms simulated, ${faults} faults, ${acks} acked writes`)
  print(
    violation === null
      ? 'no violation'
      : `VIOLATION of ${violation.invariant}: ${invariants[violation.invariant]}: ${violation.what}`,
  )
  return violation === null ? 0 : 1
}
