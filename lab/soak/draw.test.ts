// What is drawn: the same from the same seed, valid in every world, one fault at a time, at exponential times.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assert as check, constantFrom, integer, nat, property } from 'fast-check'
import { checkTopology, loadTopology, shippedTopologies, type StatedTopology } from '#runbook/topology-file.ts'
import { drawSoak, type SoakPlan } from './draw.ts'

function planOf(stated: StatedTopology, more: Partial<SoakPlan> = {}): SoakPlan {
  const { topology } = checkTopology(stated)
  assert.ok(topology !== null)
  return { seed: 1, forMs: 1_800_000, mtbfMs: 120_000, mttrMs: 10_000, rate: 60, stated, topology, ...more }
}

const worlds: readonly StatedTopology[] = [
  ...(await Promise.all((await shippedTopologies()).map(loadTopology))),
  { pattern: 'active-active' },
  { backups: true },
  { commit: 'async', steering: 'dns' },
  { stores: { redis: [] } },
]

void test('the same seed draws the same runbook; another seed, another', () => {
  assert.equal(drawSoak(planOf({})).text, drawSoak(planOf({})).text)
  assert.notDeepEqual(drawSoak(planOf({})).runbook.method, drawSoak(planOf({}, { seed: 2 })).runbook.method)
})

void test('every runbook is valid in its world, and heals each fault and waits for the resync before the next', () => {
  const forMs = integer({ min: 1, max: 3600 }).map((seconds) => seconds * 1000)
  check(
    property(nat(2 ** 31 - 1), constantFrom(...worlds), forMs, (seed, stated, forMs) => {
      const plan = planOf(stated, { seed, forMs })
      // Drawing reads the runbook back by the harness's own validation, which throws for one that is not valid.
      const { method, topology } = drawSoak(plan).runbook
      assert.deepEqual(topology, plan.topology)
      for (const [index, { fault }] of method.entries()) {
        if (fault === undefined) continue
        assert.equal(method[index + 2]?.heal, fault.id)
        assert.equal(method[index + 3]?.parallel?.flat()[1]?.['wait-for']?.event, 'resynced')
      }
    }),
    { numRuns: 80 },
  )
})

void test('up and repair times are exponential with the means asked for, and fill the time asked for', () => {
  const [ups, repairs]: [number[], number[]] = [[], []]
  const forMs = 150 * 70_000
  for (let seed = 0; seed < 4; seed += 1) {
    const steps = drawSoak(planOf({}, { seed, forMs, mtbfMs: 60_000 })).runbook.method.slice(0, -2)
    const holds = steps.flatMap((step) => step.hold ?? step.parallel?.flat()[0]?.hold ?? [])
    const plannedMs = holds.reduce((sum, each) => sum + each)
    assert.ok(plannedMs >= forMs && plannedMs <= forMs + (holds.at(-2) ?? 0))
    for (const [index, ms] of holds.slice(0, -1).entries()) (index % 2 === 0 ? ups : repairs).push(ms)
  }
  for (const [times, meanMs] of [
    [ups, 60_000],
    [repairs, 10_000],
  ] as const) {
    assert.ok(Math.abs(times.reduce((sum, each) => sum + each) / times.length / meanMs - 1) < 0.1)
    assert.ok(Math.abs(times.filter((ms) => ms > meanMs).length / times.length - 1 / Math.E) < 0.05)
  }
})

void test('the object store is struck only in a world that has one', () => {
  const textOf = (stated: StatedTopology): string => drawSoak(planOf(stated, { mtbfMs: 6000, mttrMs: 6000 })).text
  assert.doesNotMatch(textOf({}), /objects/)
  assert.match(textOf({ backups: true }), /objects/)
})

void test('a soak that would end after the longest drill is refused by its option, whichever time is the last', () => {
  for (let seed = 0; seed < 5; seed += 1)
    for (const mttrMs of [1000, 86_400_000])
      assert.throws(
        () => drawSoak(planOf({}, { seed, forMs: 86_400_000, mtbfMs: 3_600_000, mttrMs, rate: 10 })),
        /^EnvironmentError: expected a soak of at most .*: shorten --for or --mttr$/,
      )
})
