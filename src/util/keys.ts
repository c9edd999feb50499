// The one form of every key that firedrill writes, so that an app which accepts a test's key also accepts a drill's.
// A key has 16 lowercase letters and digits, which fit a slug, a user name or a file name:
// "k", 7 characters for the drill, 1 for the client area and 7 for the sequence number.
import { hash, randomInt, randomUUID } from 'node:crypto'

const prefixLength = 8
const keyLength = 16
const radix = 36
/**
 * The last two characters of a sequence number are decimal digits. Every key therefore contains a digit, by which log
 * templates (`templateOf`) recognize it as a variable word.
 */
const sequenceLimit = 100 * radix ** 5

/**
 * The prefix of all keys of a drill. It is in base 32, without the letters after "v", so it can never spell "key" or
 * "pwd" and be mistaken for the name of a secret.
 */
export function keyPrefixOf(drill: string): string {
  const digits = prefixLength - 1
  const number = Number.parseInt(hash('sha256', drill).slice(0, 12), 16) % 32 ** digits
  return `k${number.toString(32).padStart(digits, '0')}`
}

export const newKeyPrefix = (): string => keyPrefixOf(randomUUID())

export const prefixOfKey = (key: string): string => key.slice(0, prefixLength)

/** @param areaIndex the position of the client's area in the layout */
export function formatKey(prefix: string, areaIndex: number, seq: number): string {
  const hundreds = Math.floor(seq / 100).toString(radix)
  return prefix + areaIndex.toString(radix) + hundreds.padStart(5, '0') + String(seq % 100).padStart(2, '0')
}

/** A key that belongs to no drill. */
export const newKey = (prefix = newKeyPrefix()): string => formatKey(prefix, randomInt(radix), randomInt(sequenceLimit))

/** Matches the keys with these prefixes in longer texts, even if the app has changed their case. */
export function keyPattern(prefixes: readonly string[]): RegExp {
  return new RegExp(`(?:${prefixes.join('|') || '(?!)'})[a-z\\d]{${keyLength - prefixLength}}`, 'gi')
}

/** Precedes the key in a unique upload, so that a stored copy is recognized even if its key belongs to no drill. */
export const uploadLabel = 'firedrill-'

/** Matches the keys with this prefix, and any key in a unique upload. */
export function keyPatternInFiles(prefix: string): RegExp {
  return new RegExp(`${keyPattern([prefix]).source}|(?<=${uploadLabel})${anyKey.source}`, 'gi')
}

export function findKeys(text: string, pattern: RegExp): ReadonlySet<string> {
  return new Set(text.match(pattern)?.map((key) => key.toLowerCase()))
}

export const prefixesOf = (keys: readonly string[]): string[] => [...new Set(keys.map(prefixOfKey))]

/** Matches the keys of any drill or test. */
export const anyKey = /k[\da-v]{7}[a-z\d]{6}\d\d/gi
