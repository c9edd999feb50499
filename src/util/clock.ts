// All measurements use the kernel's monotonic clock, which the containers of one host share.

/** CLOCK_MONOTONIC in nanoseconds. */
export function monotonicNs(): bigint {
  return process.hrtime.bigint()
}

/** CLOCK_MONOTONIC in milliseconds, fractions kept. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}
