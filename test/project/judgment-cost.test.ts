import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { checkout } from '#world/host/checkout.ts'
import type { CallCounts } from '../bench/count-calls.ts'
import { recordings } from '../bench/judgment.ts'

/** In a drill of four times the length, linear work grows by a factor of 4, and quadratic work by 16. */
const maxGrowth = 10
/** A scan of the operations for each incident exceeds this. Comparing faults or events with each other does not. */
const minCallsPerOperation = 4

for (const recording of recordings)
  test(`no frequent call grows quadratically when ${basename(recording)} is repeated and judged`, async () => {
    const script = join(checkout, 'test/bench/count-calls.ts')
    const { stdout } = await promisify(execFile)(process.execPath, [script, recording, '2', '8'], {
      maxBuffer: Infinity,
    })
    const [short, long] = JSON.parse(stdout) as [CallCounts, CallCounts]
    const frequent = Object.entries(long.calls).filter(([, count]) => count > minCallsPerOperation * long.operations)
    assert.equal(long.incidents, 4 * short.incidents)
    assert.ok(frequent.length > 0)
    assert.deepEqual(
      frequent.filter(([name, count]) => count > maxGrowth * (short.calls[name] ?? 0)),
      [],
    )
  })
