// What `soak` can't do is refused in one line, before Docker is asked.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CommanderError } from 'commander'
import { ToldError } from '#runtime/told-error.ts'
import { createProgram } from './program.ts'

const refusals: readonly (readonly [string, RegExp])[] = [
  ['--dry-run --for 30', /^--for: expected a duration from 1s to 24h/],
  ['--dry-run --for 25h', /^--for: expected a duration/],
  ['--dry-run --mtbf 0s', /^--mtbf: expected a duration/],
  ['--dry-run --mttr 10ms', /^--mttr: expected a duration/],
  ['--dry-run --slo 100%', /^--slo: expected a share/],
  ['--dry-run --slo 0.999', /^--slo: expected a share/],
  ['--dry-run --for 1h --mtbf 5s', /^expected at most 150 faults on average, saw 240/],
  ['--dry-run --for 1h --rate 1000', /expected at most \d+ writes/],
  ['--dry-run --for 1h --rate 1000/s', /expected at most \d+ writes/],
  ['--dry-run --rate 50/m', /^--rate: expected a whole number from 1 to 1000, saw "50\/m"/],
  ['--dry-run --pattern pilot-light', /^expected a pattern whose regions all run/],
  [
    '--dry-run --pattern active-active --set pattern=pilot-light',
    /^expected one pattern, saw --pattern active-active and --set/,
  ],
  ['--dry-run --for 1m --mtbf 10s --mttr 24h --seed 7', /^expected a soak of at most .*shorten --for or --mttr$/],
  ['--dry-run --json', /cannot be used with/],
  ['--recompute latest --for 1m', /cannot be used with/],
  ['--recompute no-such-soak', /^expected a drill with a journal\.json/],
]

for (const [words, expected] of refusals)
  void test(`soak ${words} is refused`, async () => {
    const program = await createProgram('soak')
    for (const command of program.commands) command.configureOutput({ outputError: () => {} })
    await assert.rejects(program.parseAsync(['soak', ...words.split(' ')], { from: 'user' }), (error) => {
      assert.ok(error instanceof ToldError || error instanceof CommanderError, String(error))
      assert.match(error.message, expected)
      assert.doesNotMatch(error.message, /\n/)
      return true
    })
  })

for (const rate of ['50', '50/s'])
  void test(`soak --rate ${rate} is 50 operations per second`, async () => {
    const program = await createProgram('soak')
    const soak = program.commands[0]?.action(() => {})
    await program.parseAsync(['soak', '--rate', rate], { from: 'user' })
    assert.equal(soak?.opts()['rate'], 50)
  })
