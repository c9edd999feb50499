// Fits the load of the built-in runbooks to models of apps.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeLoweredRate, finalRateOf } from '#schema/runbook/calibration.ts'
import { chooseSpeed, measureSpeed } from '#run/calibrate.ts'
import { mayBeDamaged } from '#run/reset/repair-apps.ts'
import { describeOverload } from '#run/steps/baseline.ts'
import { hasBacklog } from '#judge/measure/services/backlog.ts'
import { fitLoad } from '#plan/load/fit-load.ts'
import { createLoadPlan } from '#plan/load/load-plan.ts'
import { loadRunbook } from '#plan/runbook/validate.ts'
import type { CallerTraffic } from '#schema/record/traffic.ts'
import { ns } from '../../fixtures/histories.ts'
import { measure } from '../../fixtures/measure.ts'
import { modelledFailover, recoversAfter, withWrites } from '../../fixtures/app-failover-model.ts'

const builtIn = async (...set: string[]) => (await loadRunbook('database-failover', { ...withWrites, set })).runbook

const apps: Record<string, readonly [latencyMs: (clients: number, round: number) => number, rate: number]> = {
  'is fast': [() => 3, 40],
  'is far away': [() => 150, 40],
  'is slow until it is warm': [(clients, round) => clients * (800 / 3 ** round), 40],
  'needs 150 ms on one of two cores': [(clients) => 150 * Math.max(1, clients / 2), 3],
  'needs a second': [(clients) => 1000 * clients, 1],
}
for (const [behavior, [latencyAt, rate]] of Object.entries(apps))
  test(`an app that ${behavior} gets ${rate}/s`, async () => {
    let round = 0
    const speed = await measureSpeed(async (clients) => {
      const latencyMs = latencyAt(clients, round++)
      assert.ok(latencyMs < 5000, 'the measurement overloads the app')
      return { latencyMs, capacity: (1000 * clients) / latencyMs }
    }, 160)
    assert.equal(fitLoad(await builtIn(), speed!).load.rate, rate)
  })

test('an earlier rate is kept, unless the app can no longer carry it', async () => {
  const runbook = await builtIn()
  const rateAt = async (latencyAt: (round: number) => number) => {
    let round = 0
    const run = async (clients: number) => {
      const latencyMs = clients * latencyAt(round++)
      return { latencyMs, capacity: (1000 * clients) / latencyMs }
    }
    return fitLoad(runbook, (await chooseSpeed(run, runbook, { latencyMs: 25, capacity: 40 }))!).load.rate
  }
  assert.equal(await rateAt(() => 2), 10, 'a faster app')
  assert.equal(await rateAt(() => 35), 10, 'a slightly slower app')
  assert.equal(await rateAt((round) => (round < 5 ? 400 : 25)), 10, 'a cold app')
  assert.equal(await rateAt(() => 100), 3, 'a busy machine')
})

test('the rate after the heal stays within the capacity of the app', async () => {
  const runbook = await builtIn()
  const light = { ...runbook, load: { ...runbook.load, rate: 16 }, traits: { hasLightLoad: true } }
  const rates = [80, 64, 40, 10].map((capacity) => fitLoad(light, { latencyMs: 50, capacity }))
  assert.deepEqual(
    rates.map((fitted) => `${fitted.load.rate} ${finalRateOf(fitted)}`),
    ['16 40', '16 30', '10 20', '3 5'],
  )
})

test('one round confirms an earlier rate, even for a distant app', async () => {
  const rounds: number[] = []
  const run = async (clients: number) => ({ latencyMs: 150, capacity: (1000 * rounds.push(clients) * clients) / 150 })
  const kept = { latencyMs: 150, capacity: 200 }
  assert.equal(await chooseSpeed(run, await builtIn(), kept), kept)
  assert.equal(rounds.length, 1)
})

test('a low built-in rate rises for the final sample, unless a limit of the app is unknown', async () => {
  const runbook = await builtIn()
  const withWorker = { ...runbook, load: { ...runbook.load, rate: 20 } }
  const low = { ...withWorker, topology: { ...runbook.topology, possibleWorkers: undefined } }
  const plan = (stated: typeof runbook, capacity: number) => {
    const fitted = fitLoad(stated, { latencyMs: 50, capacity })
    return [fitted.load.rate, finalRateOf(fitted), fitted.load.sample]
  }
  assert.deepEqual(plan(low, 500), [20, 60, undefined])
  assert.deepEqual(plan(low, 60), [10, 20, 120])
  assert.deepEqual(plan({ ...low, load: runbook.load }, 500), [40, undefined, undefined])
  assert.deepEqual(plan(withWorker, 500), [20, undefined, undefined])
})

test('only the settings that the user has left open are fitted, and objectives stay measurable', async () => {
  const fitted = async (...set: string[]) => {
    const { load, 'steady-state-hypothesis': steady } = fitLoad(await builtIn(...set), { latencyMs: 900, capacity: 2 })
    return [load.rate, steady.p99, load.timeout]
  }
  assert.deepEqual(await fitted(), [1, 4500, 5000])
  assert.deepEqual(await fitted('load.timeout=3s'), [1, 2500, 3000])
  assert.deepEqual(await fitted('steady-state-hypothesis.p99=<= 2s', 'objectives.app-recovery=1s'), [3, 2000, 3000])
  assert.equal((await builtIn('load.rate=40/s')).adjustable, undefined)
  assert.equal(await measureSpeed(async () => null, 160), null)
})

test('a load is stopped if it has only timed out for a while, but not for errors', async () => {
  const overloadAt = async (nowMs: number, result: 'hang' | 'error') => {
    const { runbook, operations } = await modelledFailover({ respond: () => result })
    const nowNs = BigInt(ns(nowMs))
    const endedSince = (fromNs: bigint) =>
      operations.filter(({ doneNs }) => BigInt(doneNs) >= fromNs && BigInt(doneNs) < nowNs)
    return describeOverload({ runbook, endedSince }, nowNs).join()
  }
  assert.match(await overloadAt(11_000, 'hang'), /cannot carry 40 requests\/s.*--rate/)
  assert.deepEqual([await overloadAt(8000, 'hang'), await overloadAt(11_000, 'error')], ['', ''])
})

function trafficOf(replies: readonly number[]): CallerTraffic[] {
  const flow = { callee: 'db', protocol: 'tcp', port: 5432, connections: replies, messages: replies, replies } as const
  return [{ caller: 'app', endsMs: replies.map((_, index) => 1000 * index), flows: [flow] }]
}

test('timeouts are a backlog only if the database keeps answering the app', async () => {
  const record = await modelledFailover({ respond: recoversAfter(Infinity, 'hang') })
  const withReplies = (afterFault: number) => {
    const traffic = trafficOf(Array.from({ length: 30 }, (_, second) => (second < 5 ? 100 : afterFault)))
    return hasBacklog({ ...record, evidence: { traffic } }, record.faults[0]!)
  }
  assert.deepEqual([withReplies(150), withReplies(3)], [true, false])
})

test('an app that did not pass is restarted only if it may be damaged', async () => {
  const record = await modelledFailover({ connections: { spare: 0 } })
  const services = {
    services: [],
    observed: { fromMs: 0, toMs: 30_000 },
  }
  const finalWait = { changedNs: ns(9100) }
  const unharmed = measure({ ...record, evidence: { ...record.evidence, services, finalWait } })
  assert.deepEqual([unharmed.verdict, mayBeDamaged(unharmed, false)], ['unknown', false])
  const down = measure(await modelledFailover({ respond: recoversAfter(Infinity) }))
  assert.deepEqual([mayBeDamaged(down, false), mayBeDamaged(down, true)], [true, false])
})

test("a lowered rate is explained by the app's capacity", () => {
  assert.equal(
    describeLoweredRate({ calibration: { rate: 5, builtInRate: 40, latencyMs: 42, capacity: 23.8 } }),
    '5/s instead of 40/s, because the app can serve about 24/s, and needs spare capacity to catch up after an outage (override it with --rate)',
  )
})

test('probes do not overload an app whose user has stated a low rate', async () => {
  const sparesAt = async (rate: string) => createLoadPlan(await builtIn(`load.rate=${rate}`), 'drill', 1, 0n).sparesApp
  assert.deepEqual([await sparesAt('3/s'), await sparesAt('20/s')], [true, undefined])
})
