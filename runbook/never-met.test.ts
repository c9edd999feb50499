// Waits and demands that what was done before them can never meet.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lose, problems, refused } from '#test/fixtures/refusing.ts'

void test('a wait or a demand that what was done before can never meet is refused', () => {
  const wait = (event: string): string => `wait-for: { event: ${event}, within: 30s }`
  for (const event of ['write-acked', 'steady', 'failover-complete'])
    refused({ method: [lose('a'), lose('b'), wait(event)] }, /expected a heal before .*, which needs two /)
  for (const event of ['suspected', 'failover-complete'])
    refused(
      { method: [lose('b'), wait(event)] },
      /expected a fault that hits the primary \(region a\), or an order, before/,
    )
  assert.deepEqual(problems({ method: [lose('b'), wait('write-acked')] }), [])
  assert.deepEqual(problems({ method: [lose('a'), wait('failover-complete')] }), [])
  assert.deepEqual(
    problems({ method: [lose('b'), 'action: { kind: switchover, to: c }', wait('failover-complete')] }),
    [],
  )
  refused(
    { method: ['hold: 9s\n    expect: { acked: 0 }'] },
    /expected a fault or an action before a hold in which writes/,
  )
  refused(
    { method: ['fault: { id: f, kind: dns-fail, target: dns.a }'] },
    /expected topology\.steering: dns for dns-fail/,
  )
})

void test('what another branch does at the same time may meet a wait', () => {
  const lag = 'fault: { id: lag, kind: replication-lag, target: region b, background: true }'
  const branches = (last: string): string => `parallel:\n      - - hold: 5s\n        - ${lose('a')}\n      - ${last}`
  assert.deepEqual(problems({ method: [lag, branches('wait-for: { event: failover-complete, within: 30s }')] }), [])
})

void test('steady takes whole seconds after a fault or an order, and reads go on without a quorum', () => {
  const order = 'action: { kind: switchover, to: b }'
  refused(
    { method: [order, 'wait-for: { event: steady, within: 2s }'] },
    /expected 4\.00 s or more right after a fault/,
  )
  assert.deepEqual(problems({ method: [order, 'hold: 9s', 'wait-for: { event: steady, within: 2s }'] }), [])
  const dead = 'fault: { id: dead, kind: container-kill, target: "postgres.b, postgres.c" }'
  const method = [dead, 'wait-for: { event: steady, within: 30s }']
  assert.deepEqual(problems({ load: '{ rate: 100/s, reads: 1 }', method }), [])
  refused({ method }, /expected a heal before steady, which needs two Postgres/)
})

void test('what no client reaches, nobody orders and no region is left for is refused', () => {
  const kill = (target: string): string => `fault: { id: f, kind: container-kill, target: '${target}' }`
  const cutOff = (target: string, more = ''): string => `fault: { id: f, kind: partition, target: '${target}'${more} }`
  const wait = (event: string): string => `wait-for: { event: ${event}, within: 30s }`
  const order = 'action: { kind: switchover, to: b }'
  const isolate = (region: string): string => `fault: { id: ${region}, kind: partition, target: region ${region} }`
  refused({ method: [isolate('a'), isolate('b'), isolate('c')] }, /expected one region at least that is neither lost/)
  refused({ method: [kill('app.*, postgres.*, etcd.*, controller.*')] }, /expected one region at least that is neither/)
  // A cold start, and regions that are cut off one after another.
  assert.deepEqual(
    problems({ method: [kill('app.*, postgres.*'), 'hold: 9s\n    expect: { acked: 0 }', 'heal: f'] }),
    [],
  )
  const inTurn = ['a', 'b', 'c'].flatMap((region) => [isolate(region).replace(' }', ', for: 15s }'), wait('steady')])
  assert.deepEqual(problems({ method: inTurn }), [])
  const lostInTurn = ['a', 'b', 'c'].flatMap((region) => [lose(region).replace(' }', ', for: 15s }'), wait('steady')])
  assert.deepEqual(problems({ method: lostInTurn }), [])
  for (const fault of [kill('app.*'), kill('glb.*'), cutOff('na,eu,ap|a,b,c')])
    refused({ method: [fault, wait('write-acked')] }, /expected a heal before write-acked, which needs an app that is/)
  refused(
    { method: [cutOff('na|a,b,c'), wait('steady')] },
    /expected a heal before steady, which needs .* found these .*: na$/,
  )
  assert.deepEqual(problems({ method: [cutOff('na|a,b,c'), wait('write-acked')] }), [])
  const vanish = "fault: { id: f, kind: link-degrade, target: 'na,eu,ap <-> a,b,c', loss: 1 }"
  refused({ method: [vanish, wait('steady')] }, /expected a heal before steady/)
  refused(
    { method: [cutOff('a|b|c', ', class: control'), wait('failover-complete')] },
    /which needs two members of etcd/,
  )
  refused({ method: [kill('controller.*'), order] }, /expected a heal before an order, which needs a controller/)
  refused(
    { method: [kill('etcd.a, etcd.b'), order] },
    /expected a heal before an order, which needs two members of etcd/,
  )
  refused({ method: [order, wait('home-primary')] }, /expected an action: failback before home-primary/)
  assert.deepEqual(problems({ method: [order, 'action: failback', wait('home-primary')] }), [])
  refused({ method: [cutOff('na|eu')] }, /expected a region on one side at least/)
  refused({ method: [cutOff('region a', ', flap: { down: 30s, up: 1s }, for: 12s')] }, /expected more than flap\.down/)
  refused({ method: [kill('app.*'), 'hold: 30s\n    expect: { failed: 0 }'] }, /no app is reached from na, eu, ap/)
})

void test('a limit beyond all that the drill can last or do is refused: everything would meet it', () => {
  const method = [lose('a'), 'hold: 10s', 'heal: a', 'action: failback']
  for (const name of ['longest-gap', 'failback-gap'])
    refused({ objectives: `{ ${name}: 24h }`, method }, /expected at most .*, which is the longest that this drill can/)
  for (const name of ['failback-failed', 'unexplained-incidents'])
    refused({ objectives: `{ ${name}: 1000000000000 }`, method }, /expected at most \d+, which is all operations/)
  refused({ method: ['hold: 10s\n    expect: { failed: 1000000000 }'] }, /which is all operations that this drill can/)
  assert.deepEqual(problems({ objectives: '{ rpo: 10s, longest-gap: 30s, failback-failed: 100 }', method }), [])
})
