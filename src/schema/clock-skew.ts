// The files through which `clock-skew` controls its preloaded library (src/containers/images/clock/skew.c).
export const clockFolder = '/opt/firedrill-clock'

export const clockLibrary = `${clockFolder}/skew.so`

/** The offset in ms, optionally followed by a space and a tag; at most 47 bytes. A change applies within 100 ms. */
export const clockSettingFile = `${clockFolder}/setting`

/**
 * 64 bytes for each PID, padded with zeros: the setting with which the process last read the wall clock, if it has, and
 * its name. A process without the library writes nothing.
 */
export const clockReceiptsFile = `${clockFolder}/receipts`
