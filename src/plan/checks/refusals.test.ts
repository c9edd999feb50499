// Runbooks that cannot produce valid measurements are rejected in advance, with a location and a suggested fix.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertRunbookRejected, buildRunbookYaml, partitionStep, problems } from '#test/fixtures/runbook-validation.ts'
import { parseRunbook } from '../runbook/validate.ts'
import { RunbookInvalid } from '../files/problems.ts'

void test('rejects values that a container or the WAN would reject, and accepts a max-loss of zero', () => {
  const slow = (delay: string): string => `fault: { id: slow, kind: link-degrade, target: 'a <-> b', delay: ${delay} }`
  const check = (set: string, method = 'hold: 1s'): string => problems({ method: [method] }, [set]).join('\n')
  assert.match(check('topology.steering={ mode: dns, ttl: 500ms }'), /topology\.steering\.ttl: expected whole seconds/)
  assert.match(check('topology.disks=64MiB'), /topology\.disks: .*at least 256MiB/)
  assert.match(check('load.seed=1', slow('2m')), /method\[0\]\.fault\.delay: expected .*60s/)
  assert.equal(check('topology.max-loss=0s'), '')
})

void test('parses percentages exactly, and accepts the minimum rate for three areas', () => {
  for (let tenths = 1; tenths <= 1000; tenths += 1) {
    const text = buildRunbookYaml({ load: '{ rate: 0.3/s }', method: ['hold: 1s'] }).replace(
      '>= 99%',
      `>= ${tenths / 10}%`,
    )
    const runbook = parseRunbook('book.yaml', text, { set: [], canApprove: true })
    assert.equal(runbook['steady-state-hypothesis']['success-rate'], Number((tenths / 1000).toFixed(3)))
  }
})

void test('rejects a trivial or impossible hypothesis, and an invalid title', () => {
  const good = buildRunbookYaml({ method: ['hold: 1s'] })
  for (const [from, to, expected] of [
    ['<= 500ms', '<= 0ms', /p99: expected at least 1ms, found "<= 0ms"/],
    ['>= 99%', '>= 0%', /success-rate: expected a success rate above 0%/],
    ['A drill', 'x'.repeat(300), /title: expected at most 200 characters/],
    ['A drill', '"a\\e[2Jb"', /title: expected text without control characters/],
    ['A drill', '"a\\nb"', /title: expected one line of text/],
  ] as const)
    assert.throws(
      () => parseRunbook('book.yaml', good.replace(from, to), { set: [], canApprove: true }),
      (error) =>
        error instanceof RunbookInvalid && error.problems.length === 1 && expected.test(error.problems[0] ?? ''),
      to.slice(0, 20),
    )
})

for (const [stop, expected] of [
  ['p99: "> 3s for 9s"', /abort-when\.p99: a limit of 3\.00 s is not below .* less than 3\.00 s .*\.$/],
  ['success-rate: "< 50% for 7s"', /abort-when\.success-rate: the window .* to cover 5 .* at least 7\.50 s/],
] as const)
  void test(`rejects an abort condition that is ineffective: ${stop}`, () => {
    const load = stop.includes('7s') ? '{ rate: 2/s }' : '{ rate: 100/s }'
    const text = buildRunbookYaml({ load, method: ['hold: 9s'] }).replace('method:', `abort-when: { ${stop} }\nmethod:`)
    assert.throws(
      () => parseRunbook('book.yaml', text, { set: [], canApprove: true }),
      (error) =>
        error instanceof RunbookInvalid && error.problems.length === 1 && expected.test(error.problems[0] ?? ''),
    )
  })

void test('the suggested minimum hold duration is accepted', () => {
  const advised = /at least (\d+(?:\.\d+)?) (ms|s)\.$/
  for (const rate of [0.3, 1.7, 3, 7, 13, 29])
    for (const reads of [0, 0.3, 0.7, 0.9, 0.999]) {
      const load = `{ rate: ${rate}/s, reads: ${reads} }`
      const held = (time: string): readonly string[] =>
        problems({ load, method: [partitionStep(), `hold: ${time}\n    expect: { acked: 0 }`] })
      const [reported = ''] = held('1ms')
      const [, number, unit] = advised.exec(reported) ?? []
      assert.notEqual(number, undefined, reported)
      assert.deepEqual(held(`${number}${unit}`), [], reported)
    }
})

for (const fault of [
  'kind: process-crash, target: app.na, process: node',
  'kind: container-kill, target: redis.eu',
  'kind: health-check-blind, target: glb.a',
])
  void test(`reports a service that does not exist in its site: ${fault}`, () => {
    const method = [`fault: { id: f, ${fault} }`, 'hold: 9s']
    assertRunbookRejected({ method }, /fault\.target: expected "\w+\.X" with X one of (a, b, c|na, eu, ap), found "/)
  })

void test('a custom app supports only the set workload', () => {
  const counter = { load: '{ rate: 100/s, workload: counter }', method: ['hold: 9s'] }
  assert.deepEqual(problems(counter), [])
  assert.match(
    problems(counter, ['topology.app=my-app'])[0] ?? '',
    /load\.workload: this topology does not support .* Use workload: set/,
  )
})
