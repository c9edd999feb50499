// All measurements use the kernel's monotonic clock, which the containers of a world share.
import { readFileSync } from 'node:fs'

/** CLOCK_MONOTONIC in nanoseconds. */
export function monotonicNs(): bigint {
  return process.hrtime.bigint()
}

/** CLOCK_MONOTONIC in milliseconds, fractions kept. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}

/** The kernel's boot ID (random(4)). Processes with the same ID share a monotonic clock. Null if unavailable (macOS). */
export function kernelId(): string | null {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  } catch {
    return null
  }
}
