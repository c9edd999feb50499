// What makes no sense in a world of other regions than three, and what does.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cutOf, eachLink, linkName } from '#chaos/proof/targets.ts'
import { witnessedLayout } from '#test/fixtures/layouts.ts'
import { lose, type Parts, problems, refused } from '#test/fixtures/refusing.ts'
import type { StatedTopology } from './topology-file.ts'
import { parseRunbook } from './validate.ts'

const worldOf = (count: number, more: StatedTopology = {}): StatedTopology => ({
  regions: ['a', 'b', 'c', 'd', 'e', 'f', 'g'].slice(0, count),
  areas: { na: 'a' },
  ...(count < 3 ? { commit: 'async' } : {}),
  ...more,
})
const one = worldOf(1)
const two = worldOf(2)
/** In a world with this topology. */
const problemsIn = (parts: Parts, world: StatedTopology): readonly string[] => problems(parts, [], world)
const wait = (event: string): string => `wait-for: { event: ${event}, within: 30s }`
const split = (groups: string): string => `fault: { id: f, kind: partition, target: '${groups}' }`

void test('a disk of etcd is lost only where the other members are a majority', () => {
  const method = ['fault: { id: f, kind: disk-loss, target: etcd.a }', 'hold: 9s']
  for (const world of [one, two])
    refused({ method }, /target: expected three members at least for a lost disk of etcd/, world)
  for (const count of [3, 4, 7]) assert.deepEqual(problemsIn({ method }, worldOf(count)), [])
})

void test('a split that leaves no side a majority ends what needs one', () => {
  for (const event of ['failover-complete', 'write-acked'])
    refused({ method: [split('a,b|c,d'), wait(event)] }, /needs three .*, found these .*: a, b, c, d$/, worldOf(4))
  refused(
    { method: [split('a,b|c,d,e'), wait('resynced')] },
    /which needs every Postgres, found these .*: a, b$/,
    worldOf(5),
  )
  assert.deepEqual(problemsIn({ method: [split('a,b|c,d,e'), wait('failover-complete')] }, worldOf(5)), [])
  // One that two others don't reach leads nobody, and follows a third.
  assert.deepEqual(problemsIn({ method: [split('a|b'), 'hold: 9s', 'heal: f', wait('resynced')] }, worldOf(3)), [])
})

void test('with commit: async too, somebody must be left who may write', () => {
  const kill = 'fault: { id: f, kind: container-kill, target: postgres.a }'
  refused({ method: [kill, wait('write-acked')] }, /which needs a Postgres, found these dead.*: a$/, one)
  refused(
    { method: [lose('b'), wait('steady')] },
    /two members of etcd, without which nobody may write, found these .*: b$/,
    two,
  )
  assert.deepEqual(problemsIn({ method: [lose('b'), 'hold: 9s', 'heal: b', wait('steady')] }, two), [])
})

void test('a partition that has no link to cut is refused', () => {
  const stay = 'fault: { id: f, kind: partition, target: region a, clients: stay }'
  refused({ method: [stay, 'hold: 9s'] }, /target: expected a target that cuts a link/, one)
  refused({ method: [split('bridge a'), 'hold: 9s'] }, /target: expected a target that cuts a link/, two)
  assert.deepEqual(problemsIn({ method: [stay, 'hold: 9s'] }, two), [])
})

void test('a witness is another side of a cut: a region that is cut off does not reach it', () => {
  const { cut } = cutOf(witnessedLayout, 'region a', 'stay')
  assert.deepEqual(eachLink(cut).map(linkName), ['a -> b', 'a -> w', 'b -> a', 'w -> a'])
  assert.deepEqual(eachLink(cutOf(witnessedLayout, 'bridge a', 'cut').cut).map(linkName), ['b -> w', 'w -> b'])
})

void test('a rollback leaves out what is there already, so it may order the role home where it can only be', () => {
  assert.deepEqual(problemsIn({ method: ['hold: 9s'], rollback: ['action: failback'] }, one), [])
  assert.deepEqual(problemsIn({ method: ['hold: 9s', 'action: failback'] }, one), [])
  const move = 'action: { kind: switchover, to: a }'
  refused({ method: ['hold: 9s', move] }, /expected two regions at least for a switchover/, one)
})

const text = (topology: string, parameters = ''): string =>
  `title: A drill\n${parameters}topology:${topology}\nload: { rate: 100/s }\nsteady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 500ms' }\nmethod: [{ hold: 9s }]\n`
const parse = (book: string, topology: StatedTopology, set: readonly string[] = []): StatedTopology =>
  parseRunbook('book.yaml', book, { topology, set, canApprove: true }).topology

void test('a stated topology takes the place of whatever the runbook has there', () => {
  assert.deepEqual(parse(text(''), { regions: ['x', 'y', 'z'], areas: { na: 'x' } })['home'], 'x')
  const home = text(" { home: '${home}' }", 'parameters: { home: a }\n')
  assert.equal(parse(home, { home: 'b' })['home'], 'b')
  assert.equal(parse(home, {}, ['topology.home=c'])['home'], 'c')
  assert.deepEqual(parse(text(' {}'), worldOf(5), ['topology.areas.na=b'])['areas'], { na: 'b' })
  for (const odd of [' [a, b]', ' x'])
    assert.throws(() => parse(text(odd), worldOf(5)), /--topology: expected a runbook whose topology is a mapping/)
})

void test('regions without the areas that go with them are told as that', () => {
  assert.throws(
    () => parse(text(' {}'), {}, ['topology.regions=[a, b, d]']),
    /--set topology\.regions=\[a, b, d\]: topology\.regions: expected "areas" beside them, .* they are na: a, eu: b, ap: c, found a, b, d/,
  )
})

void test('a fault on what a pattern stops or keeps small is refused at its line; the region that took over by order is at full size', () => {
  const [pilot, warm] = [{ pattern: 'pilot-light' }, { pattern: 'warm-standby' }]
  const hit = (kind: string, target: string): string[] => [
    `fault: { id: f, kind: ${kind}, target: ${target} }`,
    'hold: 9s',
  ]
  refused(
    { method: hit('redis-empty', 'redis.b') },
    /target: expected a target at full size.*redis\.b is dormant/,
    pilot,
  )
  refused({ method: hit('cpu-starvation', 'app.c') }, /app\.c has its size from the provisioner/, warm)
  assert.deepEqual(problemsIn({ method: hit('redis-empty', 'redis.b') }, warm), [])
  assert.deepEqual(problemsIn({ method: hit('power-loss', 'region b') }, pilot), [])
  const moved = ['action: { kind: switchover, to: b }', 'hold: 9s', ...hit('redis-empty', 'redis.b')]
  assert.deepEqual(problemsIn({ method: moved }, pilot), [])
})
