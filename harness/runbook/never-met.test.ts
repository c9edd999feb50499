// Validation of waits and expectations that earlier steps make impossible.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { powerLossStepYaml, problems, assertRunbookRejected } from '#test/fixtures/runbook-validation.ts'

void test('rejects a wait or expectation that the earlier steps cannot satisfy', () => {
  const wait = (event: string): string => `wait-for: { event: ${event}, within: 30s }`
  for (const event of ['write-acked', 'steady', 'failover-complete'])
    assertRunbookRejected(
      { method: [powerLossStepYaml('a'), powerLossStepYaml('b'), wait(event)] },
      /needs two .*\. Add a heal step first/,
    )
  for (const event of ['suspected', 'failover-complete'])
    assertRunbookRejected(
      { method: [powerLossStepYaml('b'), wait(event)] },
      /no earlier fault affects the primary \(region a\), so/,
    )
  assert.deepEqual(problems({ method: [powerLossStepYaml('b'), wait('write-acked')] }), [])
  assert.deepEqual(problems({ method: [powerLossStepYaml('a'), wait('failover-complete')] }), [])
  assert.deepEqual(
    problems({ method: [powerLossStepYaml('b'), 'action: { kind: switchover, to: c }', wait('failover-complete')] }),
    [],
  )
  assertRunbookRejected({ method: ['hold: 9s\n    expect: { acked: 0 }'] }, /nothing stops writes before this hold/)
  assertRunbookRejected(
    { method: ['fault: { id: f, kind: dns-fail, target: dns.a }'] },
    /dns-fail requires steering: dns, but this topology has glb/,
  )
})

void test('a fault in a parallel branch can satisfy a wait', () => {
  const lag = 'fault: { id: lag, kind: replication-lag, target: region b, background: true }'
  const branches = (last: string): string =>
    `parallel:\n      - - hold: 5s\n        - ${powerLossStepYaml('a')}\n      - ${last}`
  assert.deepEqual(problems({ method: [lag, branches('wait-for: { event: failover-complete, within: 30s }')] }), [])
})

void test('waiting for steady needs a minimum timeout, and a quorum unless the load is read-only', () => {
  const order = 'action: { kind: switchover, to: b }'
  assertRunbookRejected(
    { method: [order, 'wait-for: { event: steady, within: 2s }'] },
    /right after a fault or an action\. Use at least 4\.00 s/,
  )
  assert.deepEqual(problems({ method: [order, 'hold: 9s', 'wait-for: { event: steady, within: 2s }'] }), [])
  const dead = 'fault: { id: dead, kind: container-kill, target: "postgres.b, postgres.c" }'
  const method = [dead, 'wait-for: { event: steady, within: 30s }']
  assert.deepEqual(problems({ load: '{ rate: 100/s, reads: 1 }', method }), [])
  assertRunbookRejected({ method }, /steady needs two of the Postgres nodes.*Add a heal step/)
})

void test('rejects steps that need an unavailable app, controller or region', () => {
  const kill = (target: string): string => `fault: { id: f, kind: container-kill, target: '${target}' }`
  const cutOff = (target: string, more = ''): string => `fault: { id: f, kind: partition, target: '${target}'${more} }`
  const wait = (event: string): string => `wait-for: { event: ${event}, within: 30s }`
  const order = 'action: { kind: switchover, to: b }'
  const isolate = (region: string): string => `fault: { id: ${region}, kind: partition, target: region ${region} }`
  assertRunbookRejected(
    { method: [isolate('a'), isolate('b'), isolate('c')] },
    /would all be down at once .*Keep one available/,
  )
  assertRunbookRejected(
    { method: [kill('app.*, postgres.*, etcd.*, controller.*')] },
    /would all be down at once .*Keep one available/,
  )
  // A cold start, and regions that are cut off one after another.
  assert.deepEqual(
    problems({ method: [kill('app.*, postgres.*'), 'hold: 9s\n    expect: { acked: 0 }', 'heal: f'] }),
    [],
  )
  const inTurn = ['a', 'b', 'c'].flatMap((region) => [isolate(region).replace(' }', ', for: 15s }'), wait('steady')])
  assert.deepEqual(problems({ method: inTurn }), [])
  const lostInTurn = ['a', 'b', 'c'].flatMap((region) => [
    powerLossStepYaml(region).replace(' }', ', for: 15s }'),
    wait('steady'),
  ])
  assert.deepEqual(problems({ method: lostInTurn }), [])
  for (const fault of [kill('app.*'), kill('glb.*'), cutOff('na,eu,ap|a,b,c')])
    assertRunbookRejected({ method: [fault, wait('write-acked')] }, /write-acked needs an app that is.*Add a heal step/)
  assertRunbookRejected(
    { method: [cutOff('na|a,b,c'), wait('steady')] },
    /steady needs .* but na is unavailable .*Add a heal step first\.$/,
  )
  assert.deepEqual(problems({ method: [cutOff('na|a,b,c'), wait('write-acked')] }), [])
  const vanish = "fault: { id: f, kind: link-degrade, target: 'na,eu,ap <-> a,b,c', loss: 1 }"
  assertRunbookRejected({ method: [vanish, wait('steady')] }, /steady needs .*Add a heal step/)
  assertRunbookRejected(
    { method: [cutOff('a|b|c', ', class: control'), wait('failover-complete')] },
    /failover-complete needs two members of etcd/,
  )
  assertRunbookRejected({ method: [kill('controller.*'), order] }, /this action needs a controller.*Add a heal step/)
  assertRunbookRejected(
    { method: [kill('etcd.a, etcd.b'), order] },
    /this action needs two members of etcd.*Add a heal step/,
  )
  assertRunbookRejected({ method: [order, wait('home-primary')] }, /Add an action: failback before home-primary/)
  assert.deepEqual(problems({ method: [order, 'action: failback', wait('home-primary')] }), [])
  assertRunbookRejected({ method: [cutOff('na|eu')] }, /expected a region on one side at least/)
  assertRunbookRejected(
    { method: [cutOff('region a', ', flap: { down: 30s, up: 1s }, for: 12s')] },
    /expected more than flap\.down/,
  )
  assertRunbookRejected(
    { method: [kill('app.*'), 'hold: 30s\n    expect: { failed: 0 }'] },
    /no app is reachable from na, eu, ap/,
  )
})

void test('rejects limits above the maximum duration or operation count of the drill', () => {
  const method = [powerLossStepYaml('a'), 'hold: 10s', 'heal: a', 'action: failback']
  for (const name of ['longest-gap', 'failback-gap'])
    assertRunbookRejected(
      { objectives: `{ ${name}: 24h }`, method },
      /is longer than this drill can last\. Use at most /,
    )
  for (const name of ['failback-failed', 'unexplained-incidents'])
    assertRunbookRejected(
      { objectives: `{ ${name}: 1000000000000 }`, method },
      /this drill has fewer than \d+ operations\. Use at most \d+/,
    )
  assertRunbookRejected(
    { method: ['hold: 10s\n    expect: { failed: 1000000000 }'] },
    /this drill has fewer than 1000000000 operations/,
  )
  assert.deepEqual(problems({ objectives: '{ rpo: 10s, longest-gap: 30s, failback-failed: 100 }', method }), [])
})
