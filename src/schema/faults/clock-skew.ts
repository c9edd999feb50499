// The files through which `clock-skew` controls its preloaded library (src/containers/images/clock/skew.c).
export const clockFolder = '/opt/firedrill-clock'

export const clockLibrary = `${clockFolder}/skew.so`

/** The variant of one of firedrill's images that has the library. Compiling it takes a while, so the others lack it. */
export const withClock = (image: string): string => `clock-${image}`

/** The offset in ms, optionally followed by a space and a tag; at most 47 bytes. A change applies within 100 ms. */
export const clockSettingFile = `${clockFolder}/setting`

/**
 * 64 bytes for each PID, padded with zeros: the setting with which the process last read the wall clock, if it has, and
 * its name. A process without the library writes nothing.
 */
export const clockReceiptsFile = `${clockFolder}/receipts`
