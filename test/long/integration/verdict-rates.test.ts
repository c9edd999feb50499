// How often the verdict is right in 100 modelled drills of a service whose behavior is known.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import { failover, faultMs, modelledDrill, type Service } from '#test/fixtures/modelled-drill.ts'
import { statusOf } from '#test/fixtures/results.ts'

function testRate(
  title: string,
  atLeast: number,
  isRight: (journal: Journal) => boolean,
  ...[service, options]: Parameters<typeof modelledDrill>
): void {
  void test(`${title} in at least ${atLeast} of 100 runs`, (context) => {
    const seeds = Array.from({ length: 100 }, (_, seed) => seed)
    const wrong = seeds.filter((seed) => !isRight(modelledDrill(service, { ...options, seed })))
    context.diagnostic(`right in ${100 - wrong.length} runs`)
    assert.ok(100 - wrong.length >= atLeast, `wrong for seeds ${wrong.join(', ')}`)
  })
}

const errors = (ratio: number, fromMs = 0): Service =>
  failover(({ atMs, chance }) => (atMs >= fromMs && chance < ratio ? { result: 'error' } : {}))
const passes = ({ verdict }: Journal): boolean => verdict === 'pass'
const tight = { objectives: { rto: '15s' } }

testRate('a service without errors passes', 100, passes, errors(0), tight)
testRate('half the allowed error rate passes', 90, passes, errors(0.005), tight)
testRate('twice the allowed error rate fails', 95, ({ verdict }) => verdict === 'fail', errors(0.02, faultMs))

const asynchronous = failover(({ atMs, kind, isLocal }) => {
  if (!isLocal || kind === 'read' || atMs >= faultMs) return {}
  return atMs > faultMs - 40 ? { result: 'lost', latencyMs: 1 } : { latencyMs: 1 }
})
const missesRpo = (journal: Journal): boolean => statusOf(journal, 'rpo') === 'fail'
testRate('40 ms of replication lag misses rpo: 0s', 95, missesRpo, asynchronous, { objectives: { rpo: '0s' } })

const isAccurate = ({ rto: { restoredRange: range } }: Journal): boolean =>
  range!.lowMs >= 1080 && range!.lowMs <= 1200 && range!.highMs! >= 1200 && range!.highMs! <= 1320
for (const [kind, latencyMs] of Object.entries({ errors: 80, timeouts: 3000 }))
  testRate(
    `1.2 s of ${kind} at 20 operations/s read within 10 %`,
    95,
    isAccurate,
    failover(undefined, 1200, latencyMs),
    { rate: 20 },
  )
