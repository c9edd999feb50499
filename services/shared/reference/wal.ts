// Names of WAL files: timeline and segment number, in hexadecimal.

/** Must match initdb's --wal-segsize. */
export const segmentBytes = 1_048_576
const segmentsPerId = 2 ** 32 / segmentBytes

const digits = (value: number): string => value.toString(16).toUpperCase().padStart(8, '0')

/** @param number the segment's first LSN divided by `segmentBytes` */
export function segmentName(timeline: number, number: number): string {
  return [timeline, Math.floor(number / segmentsPerId), number % segmentsPerId].map(digits).join('')
}

/** Ignores a suffix such as `.partial`. */
export function segmentNumber(name: string): number {
  return Number.parseInt(name.slice(8, 16), 16) * segmentsPerId + Number.parseInt(name.slice(16, 24), 16)
}

export const historyFileName = (timeline: number): string => `${digits(timeline)}.history`
