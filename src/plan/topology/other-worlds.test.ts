// Runbook validation with non-default topologies.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expandLinks, linkName, parseCutTarget } from '#chaos/proof/targets.ts'
import { witnessedLayout } from '#test/fixtures/layouts.ts'
import {
  assertRunbookRejected,
  powerLossStepYaml,
  problems,
  type RunbookParts,
} from '#test/fixtures/runbook-validation.ts'
import type { TopologySettings } from '#schema/topology/topology.ts'
import { parseRunbook } from '../runbook/validate.ts'

const worldOf = (count: number, more: TopologySettings = {}): TopologySettings => ({
  regions: ['a', 'b', 'c', 'd', 'e', 'f', 'g'].slice(0, count),
  areas: { na: 'a' },
  ...(count < 3 ? { commit: 'async' } : {}),
  ...more,
})
const one = worldOf(1)
const two = worldOf(2)
const problemsIn = (parts: RunbookParts, world: TopologySettings): readonly string[] => problems(parts, [], world)
const split = (groups: string): string => `fault: { id: f, kind: partition, target: '${groups}' }`

void test('etcd disk loss requires the remaining members to form a majority', () => {
  const method = ['fault: { id: f, kind: disk-loss, target: etcd.a }', 'hold: 9s']
  for (const world of [one, two])
    assertRunbookRejected({ method }, /target: expected three members at least for a lost disk of etcd/, world)
  for (const count of [3, 4, 7]) assert.deepEqual(problemsIn({ method }, worldOf(count)), [])
})

void test('a partition that has no link to cut is refused', () => {
  const stay = 'fault: { id: f, kind: partition, target: region a, clients: stay }'
  assertRunbookRejected({ method: [stay, 'hold: 9s'] }, /target: expected a target that cuts a link/, one)
  assertRunbookRejected({ method: [split('bridge a'), 'hold: 9s'] }, /target: expected a target that cuts a link/, two)
  assert.deepEqual(problemsIn({ method: [stay, 'hold: 9s'] }, two), [])
})

void test('isolating a region also cuts its links to the witness', () => {
  const { cut } = parseCutTarget(witnessedLayout, 'region a', 'stay')
  assert.deepEqual(expandLinks(cut).map(linkName), ['a -> b', 'a -> w', 'b -> a', 'w -> a'])
  assert.deepEqual(expandLinks(parseCutTarget(witnessedLayout, 'bridge a', 'cut').cut).map(linkName), [
    'b -> w',
    'w -> b',
  ])
})

void test('with one region, a failback is valid but a switchover or failover is not', () => {
  assert.deepEqual(problemsIn({ method: ['hold: 9s'], rollback: ['action: failback'] }, one), [])
  assert.deepEqual(problemsIn({ method: ['hold: 9s', 'action: failback'] }, one), [])
  const move = 'action: { kind: switchover, to: a }'
  assertRunbookRejected({ method: ['hold: 9s', move] }, /a switchover needs at least two regions/, one)
  const failover = [powerLossStepYaml('a'), 'wait-for: { event: failover-complete }']
  assertRunbookRejected({ method: failover }, /a failover needs at least two regions/, one)
})

const text = (topology: string, parameters = ''): string =>
  `title: A drill\n${parameters}topology:${topology}\nload: { rate: 100/s }\nsteady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 500ms' }\nmethod: [{ hold: 9s }]\n`
const parse = (source: string, topology: TopologySettings, set: readonly string[] = []): TopologySettings =>
  parseRunbook('book.yaml', source, { topology, set, canApprove: true }).topology

void test('--topology overrides the topology in the runbook', () => {
  assert.deepEqual(parse(text(''), { regions: ['x', 'y', 'z'], areas: { na: 'x' } })['home'], 'x')
  const home = text(" { home: '${home}' }", 'parameters: { home: a }\n')
  assert.equal(parse(home, { home: 'b' })['home'], 'b')
  assert.equal(parse(home, {}, ['topology.home=c'])['home'], 'c')
  assert.deepEqual(parse(text(' {}'), worldOf(5), ['topology.areas.na=b'])['areas'], { na: 'b' })
  for (const odd of [' [a, b]', ' x'])
    assert.throws(
      () => parse(text(odd), worldOf(5)),
      /--topology: cannot be applied because "topology" in the runbook is not a mapping/,
    )
})

void test('reports that changed regions also need their own areas', () => {
  assert.throws(
    () => parse(text(' {}'), {}, ['topology.regions=[a, b, d]']),
    /--set topology\.regions=\[a, b, d\]: topology\.regions: the default client areas \(na: a, eu: b, ap: c\) refer to a region that is not in this list\. Set topology\.areas/,
  )
})

void test('rejects faults on stopped or scaled-down standby services, unless the region has become primary', () => {
  const [pilot, warm] = [{ pattern: 'pilot-light' }, { pattern: 'warm-standby' }]
  const hit = (kind: string, target: string): string[] => [
    `fault: { id: f, kind: ${kind}, target: ${target} }`,
    'hold: 9s',
  ]
  assertRunbookRejected(
    { method: hit('container-pause', 'redis.b') },
    /target: .*redis\.b is dormant.*Choose another target/,
    pilot,
  )
  assertRunbookRejected({ method: hit('cpu-starvation', 'app.c') }, /the stack sets the CPU limit of app\.c/, warm)
  assert.deepEqual(problemsIn({ method: hit('container-pause', 'redis.b') }, warm), [])
  assert.deepEqual(problemsIn({ method: hit('power-loss', 'region b') }, pilot), [])
  const moved = ['action: { kind: switchover, to: b }', 'hold: 9s', ...hit('container-pause', 'redis.b')]
  assert.deepEqual(problemsIn({ method: moved }, pilot), [])
})
