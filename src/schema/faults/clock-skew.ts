// The files through which `clock-skew` controls its preloaded library (src/containers/images/clock/skew.c).
export const clockFolder = '/opt/firedrill-clock'

export const clockLibrary = `${clockFolder}/skew.so`

/**
 * The name of the variant of a firedrill image that includes the library. The ordinary images omit it, because it takes
 * a while to compile.
 */
export const withClock = (image: string): string => `clock-${image}`

/** The offset in ms, optionally followed by a space and a tag; at most 47 bytes. A change applies within 100 ms. */
export const clockSettingFile = `${clockFolder}/setting`

/**
 * The file in which processes confirm the skew. Each PID has a zero-padded record of 64 bytes, with the process's name
 * and the setting that applied when it last read the wall clock, if it has done so. A process without the library
 * writes nothing.
 */
export const clockReceiptsFile = `${clockFolder}/receipts`
