// Generated runbooks are valid for every pattern, and eight runs cover every scenario and fault kind.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import '#cli/stacks.ts'
import { generateSchedule } from '#lab/fuzz/schedule.ts'
import { checkTopology } from '#harness/runbook/topology-file.ts'
import { patternNames } from '#services/shared/reference/patterns/patterns.ts'

void test('a link between client areas is not degraded for a class that only regions send', () => {
  const stated = { pattern: 'pilot-light', backups: true }
  const { topology } = checkTopology(stated)
  assert.ok(topology)
  const { faults } = generateSchedule({ seed: 3, run: 5, topology, stated, rate: 15 })
  const degraded = faults.find(({ spec }) => spec.target === 'na -> ap')
  assert.ok(degraded && !('class' in degraded.spec))
})

for (const [index, pattern] of patternNames.entries())
  void test(`eight runs of ${pattern} are valid and cover all kinds`, () => {
    for (let seed = 100 * index; seed < 100 * index + 12; seed += 1) {
      const stated = { pattern, backups: true, attachments: seed % 2 === 0 }
      const { topology } = checkTopology(stated)
      assert.ok(topology)
      // The generator throws if a runbook is invalid.
      const runs = Array.from({ length: 8 }, (_, run) =>
        generateSchedule({ seed, run: run + 1, topology, stated, rate: 20 }),
      )
      const faults = runs.flatMap((run) => run.faults.map(({ spec }) => spec))
      assert.equal(new Set(runs.map(({ scenario }) => scenario)).size, 7)
      assert.equal(new Set(faults.map(({ kind }) => kind)).size, 8, `seed ${seed}`)
      assert.deepEqual(
        new Set(
          faults.flatMap((each) =>
            each.kind === 'clock-skew' ? `${String(each['by'])[0]}${each.target.split('.')[0]}` : [],
          ),
        ),
        new Set(['+postgres', '-postgres', '+objects', '-objects']),
      )
      assert.deepEqual(
        new Set(runs.flatMap(({ moves }) => moves.map(({ variant }) => variant.replace(/ (early|late)/, '')))),
        new Set(['clean', 'dead app', 'drain blocked', 'back-to-back']),
      )
      for (const { runbook, moves } of runs.filter((run) => run.moves.length > 0))
        assert.deepEqual(
          moves.map(({ at }) => at),
          runbook.method.flatMap(({ action }, at) => (action === undefined ? [] : `method[${at}]`)),
        )
    }
  })
