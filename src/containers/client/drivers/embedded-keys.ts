// Finds the keys in longer texts, for `verify.embedded`.
import type { Row } from './driver.ts'

const testKey = /verify-[\da-f-]{36}/g
/** A key of the load starts with its drill's timestamp, and ends with a sequence number. */
const fromTimestamp = /(?=(\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-[\w.-]{1,200}))/g
const sequenceNumber = /-\d{6,}/g

function keysIn(text: string, expected: ReadonlySet<string>): ReadonlySet<string> {
  const keys = new Set(text.match(testKey))
  for (const [, word = ''] of text.matchAll(fromTimestamp)) {
    // The name of the runbook, or the text after the key, may also contain a long number.
    const candidates = [...word.matchAll(sequenceNumber)].map((end) => word.slice(0, end.index + end[0].length))
    const key = candidates.find((candidate) => expected.has(candidate)) ?? candidates[0]
    if (key !== undefined) keys.add(key)
  }
  return keys
}

/** Returns one row for each distinct key in each text, whether or not it was written. */
export function extractKeys(texts: readonly Row[], written: readonly string[]): readonly Row[] {
  const expected = new Set(written)
  return texts.flatMap(([text, ...value]) => [...keysIn(text, expected)].map((key): Row => [key, ...value]))
}
