// Parses the target of a restore.
import { InvalidArgumentError } from 'commander'
import { z } from 'zod'
import { lsn, lsnFromBigInt, lsnToBigInt } from '#services/shared/reference/epoch.ts'
import type { RecoveryTarget } from '#services/shared/reference/recovery.ts'

/** ISO 8601, or the format of psql and of Postgres's log. The time zone is required, because a guess could be hours off. */
const timePattern =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:[.,](\d{1,9}))?)? ?(?:Z|UTC|([+-]\d\d)(?::?(\d\d))?)$/

/** @throws InvalidArgumentError */
export function parseRecoveryTarget(argument: string): RecoveryTarget {
  const text = argument.trim().toUpperCase()
  if (text === 'LATEST') return { kind: 'latest' }
  if (lsn.safeParse(text).success) return { kind: 'lsn', lsn: lsnFromBigInt(lsnToBigInt(text)) }
  if (/^[1-9]\d{0,14}$/.test(text)) return { kind: 'xid', xid: Number(text) }
  const [, date, time, seconds = ':00', fraction = '', hours = '+00', minutes = '00'] = timePattern.exec(text) ?? []
  const iso = `${date}T${time}${seconds}${hours}:${minutes}`
  if (!z.iso.datetime({ offset: true }).safeParse(iso).success)
    throw new InvalidArgumentError(
      'Use latest, a time with a time zone (2026-12-25T14:03:10Z or "2026-12-25 14:03:10.123456+00"), an LSN (0/3A1F2C8) or a transaction ID (7421)',
    )
  const us = Date.parse(iso) * 1000 + Number(fraction.padEnd(6, '0').slice(0, 6))
  // A time that is centuries away is still sent to the store, which names the nearest target that works.
  return { kind: 'time', us: Math.max(Number.MIN_SAFE_INTEGER, Math.min(us, Number.MAX_SAFE_INTEGER)) }
}
