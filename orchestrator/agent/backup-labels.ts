// pgBackRest labels a backup with Postgres's wall clock in the local time zone, and refuses a label that is not the
// latest. A time zone that cancels the clock's error therefore keeps backups working after a clock step.

/** A time zone file (RFC 8536, version 1) that is `offsetMs` ahead of UTC. A TZ string is limited to 24 hours. */
export function fixedTimeZone(offsetMs: number): Uint8Array {
  const file = new DataView(new ArrayBuffer(51))
  file.setUint32(0, 0x54_5a_69_66) // "TZif"
  file.setUint32(36, 1) // typecnt
  file.setUint32(40, 1) // charcnt
  file.setInt32(44, Math.round(offsetMs / 1000)) // utoff
  return new Uint8Array(file.buffer)
}

/** The Unix time of the newest backup label in pgBackRest's output; 0 if it has none. */
export function newestLabelMs(output: string): number {
  const labels = [...output.matchAll(/(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)[FDI]/g)]
  return Math.max(0, ...labels.map(([, y, month, d, h, m, s]) => Date.parse(`${y}-${month}-${d}T${h}:${m}:${s}Z`)))
}
