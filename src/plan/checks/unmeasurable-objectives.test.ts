// Objectives that the load or the method cannot measure are rejected in advance.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertRunbookRejected, healStep, partitionStep, problems } from '#test/fixtures/runbook-validation.ts'

for (const [objectives, load, expected] of [
  [
    '{ rto: 2s }',
    '{ rate: 3/s }',
    /objectives\.rto: 2\.00 s is too short to measure at load\.rate 3\/s.*1\.00 s apart on average\. Use at least 3\.00 s \(or set load\.rate >= 5\/s\)\.$/,
  ],
  [
    '{ rto-first-write: 1s }',
    '{ rate: 3/s }',
    /rto-first-write: .*writes are 667 ms apart.*\(or set load\.rate >= 6\/s\)/,
  ],
  ['{ rto-first-write: 1s }', '{ rate: 10/s, reads: 0.9 }', /rto-first-write: .*\(or set load\.rate >= 30\/s\)/],
  ['{ longest-gap: 500ms }', '{ rate: 20/s }', /longest-gap: .*\(or set load\.rate >= 40\/s\)/],
  ['{ rto: 1ms }', '{ rate: 100/s, from: [na] }', /rto: .*\(or set load\.rate >= 3000\/s\)/],
  ['{ longest-gap: 1ms }', '{ rate: 100/s, from: [na] }', /longest-gap: .* on average\. Use at least 215 ms\.$/],
] as const)
  void test(`${objectives} cannot be measured with the load ${load}`, () => {
    const method = ['hold: 5s', partitionStep(), 'hold: 30s', healStep, 'action: failback', 'hold: 10s']
    assertRunbookRejected({ objectives, load, method }, expected)
    // Following the suggestion must make the runbook valid.
    const [reported = ''] = problems({ objectives, load, method })
    const rate = /or set load\.rate >= (\d+)\/s/.exec(reported)?.[1]
    const time = /at least (\d+) ms\.$/.exec(reported)?.[1]
    assert.notEqual(rate ?? time, undefined, reported)
    const fixed = {
      objectives: time === undefined ? objectives : objectives.replace(/\d+ms/, `${time}ms`),
      load: rate === undefined ? load : load.replace(/rate: \d+/, `rate: ${rate}`),
    }
    assert.deepEqual(problems({ ...fixed, method }), [])
  })

for (const [objectives, load, method, expected] of [
  [
    '{ rto-first-write: 5s }',
    '{ rate: 100/s, reads: 1 }',
    [partitionStep(), 'hold: 9s'],
    /rto-first-write: .* without a load that writes\. Set load\.reads below 1/,
  ],
  ['{ rpo: 0s }', '{ rate: 100/s, reads: 1 }', [partitionStep(), 'hold: 9s'], /objectives\.rpo: .* a load that writes/],
  [
    '{ longest-gap: 5s }',
    '{ rate: 100/s, reads: 1 }',
    [partitionStep(), 'hold: 9s'],
    /longest-gap: .* a load that writes/,
  ],
  [
    '{ lost-writes: ">= 1" }',
    '{ rate: 100/s, reads: 1 }',
    [partitionStep(), 'hold: 9s'],
    /lost-writes: .* a load that writes/,
  ],
  [
    '{}',
    '{ rate: 100/s, reads: 1 }',
    ['hold: 9s\n    expect: { acked: 0 }'],
    /expect\.acked: this needs writes, but load\.reads is 1/,
  ],
  [
    '{ rto: 5s }',
    '{ rate: 100/s }',
    ['hold: 9s'],
    /objectives\.rto: .* without a non-background fault, a switchover or a failover/,
  ],
  [
    '{ rto-first-write: 5s }',
    '{ rate: 100/s }',
    [partitionStep(', background: true'), 'hold: 9s'],
    /rto-first-write: .* without a non-background fault/,
  ],
  [
    '{ failback-failed: 0 }',
    '{ rate: 100/s }',
    [partitionStep(), 'hold: 9s'],
    /failback-failed: .* without an action: failback/,
  ],
  [
    '{ failback-failed: 0 }',
    '{ rate: 100/s }',
    ['hold: 9s', 'action: failback', 'hold: 9s'],
    /method\[1\]\.action: the home region is already the primary at this step\. Add an earlier switchover or fault/,
  ],
  [
    '{}',
    '{ rate: 100/s }',
    ["fault: { id: f, kind: link-degrade, target: 'a -> b', loss: 0, jitter: 0 }", 'hold: 9s'],
    /method\[0\]\.fault: expected a jitter, loss or reorder above 0: nothing else is changed/,
  ],
  [
    '{ rpo: 0s }',
    '{ rate: 10/s, reads: 0.9999 }',
    [partitionStep(), 'hold: 30s'],
    /objectives\.rpo: rpo needs at least 5 writes, .* about 0\.03\. Raise load\.rate\.$/,
  ],
  [
    '{ rto: 5s }',
    '{ rate: 100/s }',
    [partitionStep(', for: 500ms'), 'hold: 9s'],
    /for: expected at least 1s \(the time needed to verify/,
  ],
  [
    '{}',
    '{ rate: 100/s }',
    ["fault: { id: f, kind: link-degrade, target: 'a <-> b', delay: 40ms }", 'hold: 9s'],
    /fault\.delay: expected a delay that differs from the base delay .*, found 40 ms/,
  ],
  [
    '{ failback-failed: 1.5 }',
    '{ rate: 100/s }',
    [partitionStep()],
    /failback-failed: expected a whole number, found 1\.5/,
  ],
  [
    '{ failback-failed: .inf }',
    '{ rate: 100/s }',
    [partitionStep()],
    /failback-failed: expected a number, found Infinity/,
  ],
  ['{}', '{ rate: 100/s, from: [] }', ['hold: 1s'], /load\.from: expected at least one area, found \[\]/],
  [
    '{ rto: 5s }',
    '{ rate: 100/s }',
    [partitionStep()],
    /method\[0\]: the drill ends right after this step.*at least 3\.00 s of hold or wait-for steps/,
  ],
  [
    '{ rto: 5s }',
    '{ rate: 100/s }',
    [partitionStep(), 'hold: 2s', healStep],
    /method\[0\]: the drill ends 2\.00 s after this step.*at least 3\.00 s of hold or wait-for steps/,
  ],
  [
    '{ rto: 20s }',
    '{ rate: 1/s }',
    [partitionStep(), 'hold: 14s'],
    /method\[0\]: the drill ends .*at least 15\.00 s of hold or wait-for steps \(5 operations per area/,
  ],
  [
    '{ rto: 0s }',
    '{ rate: 100/s }',
    [partitionStep(), 'hold: 9s'],
    /objectives\.rto: expected a duration above 0, found "0s"/,
  ],
  [
    '{}',
    '{ rate: 10/s }',
    ['hold: 100ms\n    expect: { failed: 0 }'],
    /expect: a hold of .* to cover 5 operations.*Hold for at least 500 ms/,
  ],
  ['{}', '{ rate: 9000/s, from: [na] }', ['hold: 1s'], /load\.rate: expected at most 5000\/s per client area/],
  ['{}', '{ rate: 0.2/s }', ['hold: 1s'], /load\.rate: expected at least 0\.1\/s per client area/],
  [
    '{}',
    '{ rate: 5000/s, from: [na], timeout: 5s }',
    ['hold: 1s'],
    /load\.rate: expected at most 20000 concurrent operations/,
  ],
  [
    '{}',
    '{ rate: 1/s }',
    ['hold: 20h', 'hold: 5h'],
    /method\[0\]\.hold: the holds add up to 90000\.00 s\. Shorten them to at most 24h \(86400\.00 s\)/,
  ],
  ['{}', '{ rate: 1/s }', ['hold: 596h'], /method\[0\]\.hold: expected a duration of at most 24h/],
] as const)
  void test(`${objectives} with load ${load} and ${method.join(', ').replaceAll(/\s+/g, ' ')} is refused`, () => {
    assertRunbookRejected({ objectives, load, method }, expected)
  })
