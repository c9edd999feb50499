// The syntax, bounds and units of user-supplied values. Runbooks, CLI options, container environments, the load client
// and the WAN all share these schemas.
import { z } from 'zod'

/** The load stops automatically after this time, which limits every duration in a drill. */
export const maxDrillMs = 24 * 3_600_000
/** Node fires a timer immediately if its delay exceeds this value. */
const maxTimerMs = 2 ** 31 - 1

const unitMs = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 }

/** Regular expression source for a duration: `0`, or one or more amounts with a unit, such as `1m30s`. */
export const durationPattern = '(?:0|(?:\\d+(?:\\.\\d+)?(?:ms|s|m|h|d))+)'
const durationSyntax = new RegExp(`^${durationPattern}$`)

/**
 * Parses a duration such as `250ms`, `1m30s`, `1d` or `0`.
 * @returns milliseconds, without floating-point error: `33.3s` is exactly 33300
 * @throws RangeError if the text is not a duration
 */
export function parseDuration(text: string): number {
  if (!durationSyntax.test(text))
    throw new RangeError(`invalid duration ${JSON.stringify(text)}; use a value such as 250ms, 30s or 1m30s`)
  const ms = text
    .matchAll(/([\d.]+)([a-z]+)/g)
    .reduce((sum, [, amount, unit]) => sum + Number(amount) * unitMs[unit as keyof typeof unitMs], 0)
  return Math.abs(ms - Math.round(ms)) < 1e-6 ? Math.round(ms) : ms
}

const durationMessage = 'expected a duration such as 250ms, 30s, 5m'
/** YAML parses an unquoted `0` as a number. */
export const anyDurationText = z
  .union(
    [
      z.string({ error: durationMessage }).regex(durationSyntax, durationMessage),
      z.literal(0, { error: durationMessage }),
    ],
    { error: durationMessage },
  )
  .transform((value) => parseDuration(String(value)))

/** The ledger and container environments store durations as integers. */
const integerMs = z.number().refine(Number.isInteger, 'expected a duration of whole milliseconds')

/** A schema that parses a duration to milliseconds and checks it against `bounds`. */
export function durationWithin<Bounds extends z.ZodType<number, number>>(
  bounds: Bounds,
): z.ZodPipe<z.ZodPipe<typeof anyDurationText, typeof integerMs>, Bounds> {
  return anyDurationText.pipe(integerMs).pipe(bounds)
}

export const drillMs = z
  .number()
  .max(maxDrillMs, `expected a duration of at most ${maxDrillMs / 3_600_000}h (the maximum length of a drill)`)
/** A duration from 0 to the maximum length of a drill. */
export const durationText = durationWithin(drillMs)
export const positiveDurationText = durationWithin(drillMs.positive('expected a duration above 0'))
/** The duration of a fault (`for`), parsed to milliseconds. */
export const faultTimeText = durationWithin(
  z
    .number()
    .min(1000, 'expected at least 1s (the time needed to verify a fault)')
    .max(3_600_000, 'expected at most 1h'),
)

const largestBytes = 64 * 2 ** 30
/** Bytes, from text such as `64MiB`. */
export const memorySize = z
  .string({ error: 'expected a size such as 64MiB or 1GiB' })
  .regex(/^\d+(\.\d+)?(K|M|G)iB$/, 'expected a size such as 64MiB or 1GiB')
  .transform((text) => {
    const factor = { K: 2 ** 10, M: 2 ** 20, G: 2 ** 30 }[/[KMG]/.exec(text)?.[0] ?? ''] ?? 1
    return Math.round(Number.parseFloat(text) * factor)
  })

const minMemoryBytes = 6 * 2 ** 20
/** Bytes that a container may use. */
export const memoryLimitText = memorySize.pipe(
  z
    .number()
    .min(minMemoryBytes, "expected at least 6MiB (Docker's minimum)")
    .max(largestBytes, 'expected at most 64GiB'),
)

/** Milliseconds, one way. */
export const delayMs = z.number().min(0).max(60_000, 'expected a delay of at most 60s')
export const fraction = z.number({ error: 'expected a fraction from 0 to 1, such as 0.05' }).min(0).max(1)
/** A shorter flap phase would end before a packet has crossed the link. */
export const minFlapPhaseMs = 50
/** Milliseconds that a flapping link is up, or down. */
export const flapPhaseMs = z
  .number()
  .min(minFlapPhaseMs, `expected a duration of at least ${minFlapPhaseMs}ms`)
  .max(3_600_000, 'expected a duration of at most 1h')
/** Bits per second. Below the minimum, a typical packet takes more than ten seconds. */
export const bandwidthBps = z
  .number()
  .min(1000, 'expected a bandwidth of at least 1kbit (use a partition to block all traffic)')
  .max(100e9, 'expected at most 100Gbit')

/** A signed clock offset, parsed to milliseconds. An offset below 1 s is too small to verify. */
export const skewText = z
  .string({ error: 'expected a skew such as +90s or -5m' })
  .regex(new RegExp(`^[+-]${durationPattern}$`), 'expected a skew such as +90s or -5m')
  .transform((text) => (text.startsWith('-') ? -1 : 1) * parseDuration(text.slice(1)))
  .pipe(
    integerMs
      .refine((ms) => ms !== 0, 'expected a skew other than 0')
      .refine((ms) => Math.abs(ms) >= 1000, 'expected a skew of at least 1s (a smaller one cannot be verified)')
      .refine((ms) => Math.abs(ms) <= maxTimerMs, 'expected a skew of at most 596h'),
  )

/** Maximum operations per second, in total and per client area. */
export const maxTotalRate = 10_000
export const maxAreaRate = 5000
/** At a lower rate, a drill cannot verify the steady state within its 30 s timeout. */
export const minAreaRate = 0.1
/** Operations per second of one area. */
export const areaRate = z.number().positive().max(maxAreaRate)
/** Each in-flight operation uses a connection, and a client has a limited number of ephemeral ports. */
export const maxInFlightPerArea = 20_000
/** Bounded because a drill cannot end until its last operation has finished. */
export const clientTimeoutMs = z
  .number()
  .positive('expected a duration above 0')
  .max(600_000, 'expected a timeout of at most 10m')

export const maxSeed = 2 ** 31 - 1
/** The random seed for load generation. */
export const seed = z.number().int().min(0).max(maxSeed)

/** For example `77 MB`. */
export function formatMegabytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MB`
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

/** `1.24 s`, `870 ms`; `not measured` for null. */
export function formatMs(value: number | null): string {
  if (value === null) return 'not measured'
  return Math.abs(value) < 1000 ? `${Math.round(value)} ms` : `${(value / 1000).toFixed(2)} s`
}

/** The maximum length of a file's text after its YAML aliases, parameters or variables are expanded. */
export const maxExpandedLength = 4 * 1024 * 1024
export const expansionLimit = `${maxExpandedLength / 1024 / 1024} MiB`

/** Examples: `1 drill`, `3 drills`. */
export function formatCount(number: number, noun: string): string {
  return `${number.toLocaleString('en-US')} ${noun}${number === 1 ? '' : 's'}`
}

/** Examples: `a, b and c`, or `a, b or c` for a disjunction. */
export function formatList(items: Iterable<string>, type: Intl.ListFormatType = 'conjunction'): string {
  // The formatter is created on demand, because loading the locale data slows every start.
  return new Intl.ListFormat('en-GB', { type }).format(items)
}

/** Lists the first few items, such as `a, b, c and 2 more`. It never says `1 more`, because the item is as short. */
export function formatFirstFew(items: readonly string[], count: number, type?: Intl.ListFormatType): string {
  const rest = items.length - count
  return formatList(rest > 1 ? [...items.slice(0, count), `${rest} more`] : items, type)
}

export const wasOrWere = (count: number): string => (count === 1 ? 'was' : 'were')
export const itOrThem = (count: number): string => (count === 1 ? 'it' : 'them')

/** Formats a limit without rounding away milliseconds: `8.824 s`, `215 ms`. */
export function formatExactMs(ms: number): string {
  return ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(3).replace(/\.(\d\d)0$/, '.$1')} s`
}
