// A drill that is interrupted keeps its finished cases, even if it is then narrowed.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { copyMappedApp, expectExit } from '#test/rigs/mapped-app.ts'
import { runAndInterrupt } from '#test/rigs/run-and-interrupt.ts'

void test('run is interrupted, and resumed with another case, but only with the same settings', async (context) => {
  const { stack, out, readLatest } = copyMappedApp(context)
  const prices = 'topology.dependencies={ prices: { port: 8080, optional: true } }'
  const run = ['run', 'database-failover', ...stack, '--set', prices, '--out', out]
  const { exitCode, stderr } = await runAndInterrupt(run, { at: /✓ prices-reset/, by: 'SIGINT' })
  assert.equal(exitCode, 2, stderr)
  assert.match(stderr, /4 cases: about \d min.*to finish the drill, run .*--resume/s)
  const [reset] = readLatest().cases!

  assert.match(await expectExit(3, ...run, '--rate', '8', '--resume'), /cannot resume .* has changed/)
  // The app has no timeout.
  assert.match(await expectExit(1, ...run, '--case', 'silent', '--resume'), /keeping 1 finished case/)
  const { cases } = readLatest()
  assert.deepEqual(cases![0], reset)
  assert.deepEqual(
    cases!.map(({ status }) => status),
    ['pass', 'fail', 'not-selected', 'not-selected'],
  )
})
