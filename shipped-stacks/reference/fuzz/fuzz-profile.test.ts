// Generated runbooks are valid for every pattern, and eight runs (16 with disks) cover every scenario and fault kind.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { planFuzz } from '#experiments/fuzz/plan.ts'
import { casesOf } from '#plan/runbook/cases.ts'
import { checkTopology } from '#plan/topology/topology-file.ts'
import { patternNames } from '#services/shared/reference/patterns/patterns.ts'
import { SeededRandom } from '#util/random.ts'
import { generateFault } from '#experiments/fuzz/profile.ts'
import { linkDegrade } from '#chaos/faults/link-degrade.ts'
import '#cli/stacks.ts'

void test('a link between client areas is not degraded for a class that only regions send', () => {
  const stated = { pattern: 'pilot-light', backups: true }
  const { topology } = checkTopology(stated)
  assert.ok(topology)
  const random = new SeededRandom(1, 0)
  const classes = Array.from({ length: 2000 }, () => generateFault(linkDegrade, random, topology)?.spec)
    .filter((spec) => /^(na|eu|ap) \S+ (na|eu|ap)$/.test(spec?.target ?? ''))
    .map((spec) => spec?.class ?? 'app')
  assert.deepEqual(new Set(classes), new Set(['app']))
})

for (const [index, pattern] of patternNames.entries())
  void test(`the runs of ${pattern} are valid and cover all kinds`, () => {
    for (let seed = 100 * index; seed < 100 * index + 9; seed += 1) {
      const hasDisks = seed % 3 === 0
      const stated = { pattern, backups: true, attachments: seed % 2 === 0, ...(hasDisks && { disks: '1GiB' }) }
      const { topology } = checkTopology(stated)
      assert.ok(topology)
      // The generator throws if a runbook is invalid.
      const numbers = Array.from({ length: hasDisks ? 16 : 8 }, (_, index) => index + 1)
      const { schedules: runs, runbook } = planFuzz(numbers, { seed, topology, stated, rate: 20 })
      const faults = runs.flatMap((run) => run.faults.map(({ spec }) => spec))
      assert.equal(new Set(runs.map(({ scenario }) => scenario)).size, hasDisks ? 7 : 5)
      assert.equal(new Set(faults.map(({ kind }) => kind)).size, hasDisks ? 11 : 7, `seed ${seed}`)
      assert.deepEqual(
        new Set(
          faults.flatMap((each) =>
            each.kind === 'clock-skew' ? `${String(each['by'])[0]}${each.target.split('.')[0]}` : [],
          ),
        ),
        new Set(['+postgres', '-postgres', '+objects', '-objects']),
      )
      for (const [position, own] of casesOf(runbook).entries()) {
        const { method, rollback, omittedRules } = own.runbook
        const { scenario, script } = runs[position]!
        assert.ok(method.every(({ action, expect }) => action?.wait !== true || expect?.failed === 0))
        assert.equal(rollback.filter(({ skipped }) => skipped === undefined).length, script?.rollback.length ?? 0)
        assert.equal(omittedRules?.['rpo'] !== undefined, stated.attachments && scenario.startsWith('lost store disk'))
      }
    }
  })
