// Generated runbooks are valid for every pattern, and eight runs (16 with disks) cover every scenario and fault kind.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { generateSchedule } from '#tools/fuzz/schedule.ts'
import { checkTopology } from '#harness/runbook/topology-file.ts'
import { patternNames } from '#services/shared/reference/patterns/patterns.ts'
import { SeededRandom } from '#util/random.ts'
import { generateFault } from '#tools/fuzz/profile.ts'
import { linkDegrade } from '#chaos/faults/link-degrade.ts'
import type { DataSetEvidence } from '#schema/fuzz.ts'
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
      const runs = Array.from({ length: hasDisks ? 16 : 8 }, (_, run) =>
        generateSchedule({ seed, run: run + 1, topology, stated, rate: 20 }),
      )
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
      const variants = runs.flatMap(({ script, runbook }) => {
        if (script === null) return []
        const steps = runbook.method.map(({ action }, at) => ({ at: `method[${at}]`, toNs: '0', action }))
        const evidence = { journal: { steps, epochs: [], requests: {} }, operations: [] }
        const checks = script.check([evidence as unknown as DataSetEvidence])
        assert.deepEqual(
          checks.map(({ reason }) => reason.split(':')[0]),
          steps.filter(({ action }) => action !== undefined).map(({ at }) => at),
        )
        return checks.map(({ variant }) => variant.replace(/( early| late)?,.*/, ''))
      })
      assert.deepEqual(new Set(variants), new Set(['clean', 'dead app', 'drain blocked', 'back-to-back']))
    }
  })
