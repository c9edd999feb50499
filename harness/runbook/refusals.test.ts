// Runbooks that cannot produce valid measurements are rejected in advance, with a location and a suggested fix.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { renderPlan } from '#harness/drill/plan.ts'
import {
  buildRunbookYaml,
  partitionStep,
  powerLossStepYaml,
  problems,
  assertRunbookRejected,
} from '#test/fixtures/runbook-validation.ts'
import { parseRunbook, RunbookInvalid } from './validate.ts'

for (const [load, home, commit, minMs, operation] of [
  ['{ rate: 100/s }', 'a', 'quorum', 180, 'a write from eu'],
  ['{ rate: 100/s, from: [na] }', 'a', 'quorum', 100, 'a write from na'],
  ['{ rate: 100/s, from: [na] }', 'b', 'quorum', 180, 'a write from na'],
  ['{ rate: 100/s, from: [na, ap] }', 'a', 'async', 100, 'a write from ap'],
  ['{ rate: 100/s, from: [na] }', 'a', 'async', 20, 'a write from na'],
  ['{ rate: 100/s, reads: 1 }', 'a', 'quorum', 20, 'a read from na'],
] as const)
  void test(`rejects limits below the network latency: ${load}, home ${home}, ${commit}`, () => {
    const check = (timeoutMs: number, p99Ms: number): readonly string[] => {
      const set = [`topology.home=${home}`, `topology.commit=${commit}`, `load.timeout=${timeoutMs}ms`]
      const limits = [`steady-state-hypothesis.p99="<= ${p99Ms}ms"`]
      return problems({ load, method: ['hold: 1s'] }, [...set, ...limits])
    }
    assert.deepEqual(check(minMs + 1, minMs + 1), [])
    const expected = `${minMs} ms is too short for the network latency of ${operation}. Use more than ${minMs} ms.`
    const reported = check(minMs, minMs)
    assert.equal(reported.length, 2, reported.join('\n'))
    for (const [at, name] of ['load.timeout', 'steady-state-hypothesis.p99'].entries())
      assert.ok(reported[at]?.endsWith(`${name}: ${expected}`), reported[at])
  })

void test('rejects values that a container or the WAN would reject, and accepts a max-loss of zero', () => {
  const slow = (delay: string): string => `fault: { id: slow, kind: link-degrade, target: 'a <-> b', delay: ${delay} }`
  const check = (set: string, method = 'hold: 1s'): string => problems({ method: [method] }, [set]).join('\n')
  assert.match(check('topology.steering={ mode: dns, ttl: 500ms }'), /topology\.steering\.ttl: expected whole seconds/)
  assert.match(check('topology.disk=65GiB'), /topology\.disk: expected .*64GiB/)
  assert.match(check('load.seed=1', slow('2m')), /method\[0\]\.fault\.delay: expected .*60s/)
  assert.equal(check('topology.max-loss=0s'), '')
})

void test('the p99 limit may be below the write latency if at most 1 % of operations are writes', () => {
  const at = (reads: number): readonly string[] => {
    const load = `{ rate: 100/s, reads: ${reads} }`
    return problems({ load, method: ['hold: 1s'] }, ['steady-state-hypothesis.p99="<= 100ms"'])
  }
  assert.deepEqual(at(0.99), [])
  assert.match(at(0.98)[0] ?? '', /p99: .* Use more than 180 ms/)
})

void test('rejects link-degrade only while an endpoint of every link is down', () => {
  const powerLoss = (rest = ''): string => `fault: { id: down, kind: power-loss, target: region a${rest} }`
  const degrade = (target: string): string => `fault: { id: poor, kind: link-degrade, target: '${target}', loss: 0.2 }`
  const expected = /target: a fault on "c -> a" cannot be verified while a is down\. Choose a link .*\.$/
  assertRunbookRejected({ method: [powerLoss(), degrade('c -> a')] }, expected)
  assertRunbookRejected(
    { method: [powerLoss(), `parallel:\n      - - hold: 1s\n        - ${degrade('c -> a')}\n      - hold: 1s`] },
    expected,
  )
  for (const method of [
    [degrade('c -> a'), powerLoss()],
    [powerLoss(), 'heal: down', degrade('c -> a')],
    [powerLoss(', for: 10s'), 'hold: 10s', degrade('c -> a')],
    [powerLoss(), degrade('c -> a,b')],
    [`parallel:\n      - ${powerLoss()}\n      - ${degrade('c -> a')}`],
  ])
    assert.deepEqual(problems({ method }), [], method.join(', '))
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

void test('rejects the loss of all regions at the same time', () => {
  const expected =
    /target: regions a, b, c would all be down at once \(a, b, c\)\. Keep one available for a failover\.$/
  assertRunbookRejected(
    { method: [powerLossStepYaml('a'), powerLossStepYaml('b'), 'hold: 5s', powerLossStepYaml('c')] },
    expected,
  )
  assertRunbookRejected(
    {
      method: [
        powerLossStepYaml('a'),
        powerLossStepYaml('b').replace('power-loss', 'region-freeze'),
        powerLossStepYaml('c'),
      ],
    },
    expected,
  )
  assertRunbookRejected(
    {
      method: [
        `parallel:\n      - ${powerLossStepYaml('a')}\n      - ${powerLossStepYaml('b')}\n      - ${powerLossStepYaml('c')}`,
      ],
    },
    expected,
  )
  assertRunbookRejected(
    {
      method: [
        powerLossStepYaml('a'),
        `parallel:\n      - ${powerLossStepYaml('b')}\n      - ${powerLossStepYaml('c')}`,
      ],
    },
    expected,
  )
  assert.deepEqual(
    problems({ method: [powerLossStepYaml('a'), powerLossStepYaml('b'), 'heal: a', powerLossStepYaml('c')] }),
    [],
  )
  assert.deepEqual(
    problems({
      method: [
        powerLossStepYaml('a'),
        powerLossStepYaml('b'),
        `parallel:\n      - heal: b\n      - ${powerLossStepYaml('c')}`,
      ],
    }),
    [],
  )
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

void test('accepts a limit on unexplained incidents', () => {
  const text = buildRunbookYaml({ objectives: '{ unexplained-incidents: 2 }', method: ['hold: 1s'] })
  const { objectives } = parseRunbook('book.yaml', text, { set: [], canApprove: true })
  assert.equal(objectives['unexplained-incidents'], 2)
})

void test('the dry run shows the measurement resolution', () => {
  const runbook = parseRunbook('book.yaml', buildRunbookYaml({ load: '{ rate: 60/s }', method: ['hold: 1s'] }), {
    set: [],
    canApprove: true,
  })
  assert.match(
    renderPlan({ name: 'book', file: 'book.yaml', runbook }),
    /^resolution {3}about 0\.05 s for RTO, 0\.03 s for gaps between acked writes/m,
  )
})

void test('a fault with a duration keeps its claims until it has certainly expired', () => {
  const first = 'fault: { id: first, kind: memory-limit, target: app.a, for: 25s }'
  const again = 'fault: { id: again, kind: memory-limit, target: app.a }'
  const expected =
    /target: .*\(first\) .*\(again\) conflict: both set the memory of app\.a\. .*\(first lasts 25\.00 s and may still be active\)\.$/
  assertRunbookRejected({ method: [first, again, 'hold: 5s'] }, expected)
  assertRunbookRejected({ method: [first, 'hold: 20s', again] }, expected)
  assertRunbookRejected({ method: [first, 'wait-for: { event: steady, within: 60s }', again] }, expected)
  assert.deepEqual(problems({ method: [first, 'hold: 25s', again] }), [])
  // An action is valid if the drill does not wait for it, or if the fault on its target may have expired.
  const order = 'action: { kind: switchover, to: b, wait: false }'
  assert.deepEqual(problems({ method: [powerLossStepYaml('b'), order] }), [])
  const short = powerLossStepYaml('b').replace(' }', ', for: 10s }')
  assert.deepEqual(problems({ method: [short, 'action: { kind: switchover, to: b }'] }), [])
})

for (const [stop, expected] of [
  [
    'p99: "> 400ms for 9s"',
    /abort-when\.p99: a limit of 400 ms could abort .* at least 500 ms .* less than 3\.00 s .*\.$/,
  ],
  [
    'p99: "> 3s for 9s"',
    /abort-when\.p99: a limit of 3\.00 s is not below .* at least 500 ms .* less than 3\.00 s .*\.$/,
  ],
  [
    'success-rate: "< 99.5% for 9s"',
    /abort-when\.success-rate: "< 99\.5%.* Use at most 99 % \(the steady-state success rate\)/,
  ],
  ['success-rate: "< 50% for 7s"', /abort-when\.success-rate: the window .* to cover 5 .* at least 7\.50 s/],
] as const)
  void test(`rejects an abort condition that is ineffective or triggers in the steady state: ${stop}`, () => {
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
  'kind: redis-empty, target: redis.eu',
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
