// Encloses the output of a service or a command in ‹ and › within firedrill's own messages, as CockroachDB's logs do
// with user data. The marks survive while a message passes through errors, ledgers and journals as a plain string, so
// that a summary can omit the quoted output.
import { mapStrings } from './json-strings.ts'

/** The output must be redacted and truncated first. */
export function quoteOutput(output: string): string {
  return `‹${output.replaceAll('‹', '<').replaceAll('›', '>')}›`
}

export function outputMarksIn(text: string): string {
  return text.replaceAll(/[^‹›]+/g, '')
}

/** Replaces the quoted output in every string of a JSON value, also if a message was cut off within it. */
export function replaceOutput<Value>(value: Value, replacement: string): Value {
  return mapStrings(value, (text) => text.replaceAll(/‹[^›]*›?/g, replacement))
}
