// Test world names include the ID of the test run, so that each run removes only its own worlds.
import { randomBytes, randomInt } from 'node:crypto'

/** @param purpose one word, e.g. `faults`. The suffix is short because names too long for Docker are hashed. */
export function testWorldName(purpose: string): string {
  const run = process.env['FIREDRILL_TESTS_RUN'] ?? randomBytes(2).toString('hex')
  return `test-${purpose}-${run}${randomInt(36 ** 2, 36 ** 3).toString(36)}`
}
