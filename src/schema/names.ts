// Converts user-supplied names to safe identifiers (for folders, ledger IDs, idempotency keys and Docker labels), and
// sanitizes untrusted text for printing.
import { z } from 'zod'

/** A 20-character timestamp, a dash, the runbook's slug, and a counter for drills that start in the same second. */
const maxDrillNameLength = 67
const maxSlugLength = 40
/** A ledger ID is `<drill name>.<fault ID>`, which the WAN limits to 100 characters. */
export const maxFaultIdLength = 32
export const maxWorldNameLength = 31

/** Used as a folder name and as the prefix of ledger IDs and link change IDs. */
export const drillName = z
  .string()
  .regex(
    new RegExp(`^[A-Za-z0-9][A-Za-z0-9._-]{0,${maxDrillNameLength - 1}}$`),
    `expected 1 to ${maxDrillNameLength} letters, digits, dots, dashes and underscores`,
  )

/** A world name that is valid in Docker labels, Compose project names and network names. */
export const worldName = z
  .string()
  .regex(
    new RegExp(`^[a-z0-9][a-z0-9_-]{0,${maxWorldNameLength - 1}}$`),
    `expected a world name of 1 to ${maxWorldNameLength} lower-case letters, digits, dashes and underscores`,
  )

/** A file or subfolder of a drill folder. It is safe in a path and in a relative link. */
export const entryName = z.string().refine((name) => /^\w[\w.-]{0,99}$/.test(name), 'expected a name, not a path')

const transliterations: Readonly<Record<string, string>> = {
  ß: 'ss',
  æ: 'ae',
  œ: 'oe',
  ø: 'o',
  ł: 'l',
  đ: 'd',
  þ: 'th',
  ð: 'd',
}

/** A 32-bit FNV-1a hash, which distinguishes names that have the same readable part. */
function fingerprint(text: string): string {
  const hash = new TextEncoder().encode(text).reduce((sum, byte) => Math.imul(sum ^ byte, 0x01000193), 0x811c9dc5)
  return (hash >>> 0).toString(36).padStart(7, '0')
}

/** Strips diacritics and replaces other unsafe characters with dashes. The result may be empty. */
function readablePart(text: string, maxLength: number): string {
  return text
    .normalize('NFKD')
    .replaceAll(/\p{M}/gu, '')
    .replaceAll(/[ßæœøłđþð]/giu, (letter) => transliterations[letter.toLowerCase()] ?? '')
    .replaceAll(/[^A-Za-z0-9_.-]+/g, '-')
    .replaceAll(/-{2,}/g, '-')
    .slice(0, maxLength)
    .replaceAll(/^[^A-Za-z0-9]+|[^A-Za-z0-9]+$/g, '')
}

/**
 * Converts text to at most 40 letters, digits, dots, dashes and underscores. If that changes the text, a hash is
 * appended to avoid collisions.
 */
export function slugOf(text: string): string {
  if (/^[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$/.test(text) && text.length <= maxSlugLength) return text
  return slugWithHash(text, maxSlugLength)
}

function slugWithHash(text: string, maxLength: number): string {
  const mark = fingerprint(text)
  return [readablePart(text, maxLength - mark.length - 1), mark].filter((part) => part !== '').join('-')
}

/**
 * Converts user input deterministically to a world name that Docker accepts. Valid names are returned unchanged.
 * @throws RangeError if the input is too long, contains slashes or control characters, or has no letter or digit
 */
export function worldNameOf(typed: string): string {
  if (worldName.safeParse(typed).success) return typed
  const shown = JSON.stringify(toPrintable(truncate(typed, 80)))
  if (
    /[/\\]/.test(typed) ||
    hasControl(typed) ||
    /[\n\t]/.test(typed) ||
    !/[\p{L}\p{N}]/u.test(typed) ||
    typed.length > 255
  )
    throw new RangeError(
      `invalid world name ${shown}; use at most 255 characters, with at least one letter or digit and no slashes or control characters`,
    )
  return slugWithHash(typed, maxWorldNameLength).replaceAll('.', '-').toLowerCase()
}

/** Control characters (C0, DEL, C1), bidirectional overrides and Unicode line separators. */
const controls = /(?![\n\t])[\p{Cc}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu

function hasControl(text: string): boolean {
  return text.search(controls) >= 0
}

/**
 * The first character of a CI command: `::name` after optional indentation (GitHub Actions), or `##[`, `##vso[` or
 * `##teamcity[` anywhere in a line. `::1` is an IPv6 address.
 */
const ciCommands = /:(?=:(?!\d))(?<=^\s*:)|#(?=#\w*\[)/gm

/**
 * Escapes CI commands, and control characters other than newline and tab, in the form `\u001b`. The text is then safe
 * in terminals, logs and XML. If the text is JSON, it still parses to the same value.
 */
export function toPrintable(text: string): string {
  const escape = (sign: string): string => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`
  return text.toWellFormed().replaceAll(controls, escape).replaceAll(ciCommands, escape)
}

/** Like `toPrintable`, and marks continuation lines so that they cannot pass for firedrill's own. Idempotent. */
export function toLogEntry(text: string): string {
  return toPrintable(text.replaceAll(/\n(?! {2}\| )/g, '\n  | '))
}

/** Like `toPrintable`, for text that must stay on one line. */
export function sanitizeLine(text: string): string {
  return toPrintable(text.replaceAll(/[\n\r\t]+/g, ' '))
}

function safeText(maxLength: number): z.ZodString {
  return z
    .string({ error: 'expected text' })
    .max(maxLength, `expected at most ${maxLength} characters`)
    .refine((text) => !hasControl(text), 'expected text without control characters')
}

/** Non-empty text, such as a note, question or description. */
export const nonEmptyText = safeText(2000).trim().min(1, 'expected non-empty text')
export const lineOfText = safeText(200)
  .trim()
  .min(1, 'expected non-empty text')
  .refine((text) => !/[\n\t]/.test(text), 'expected one line of text')
export const textBlock = safeText(4000).trim().min(1, 'expected non-empty text')
/** Text that may be empty, such as a parameter value. */
export const anyText = safeText(2000)

export const operatorCommands = ['switchover', 'failover', 'failback'] as const

const maxQuotedLength = 200

export function truncate(text: string, maxLength = maxQuotedLength): string {
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text
}
