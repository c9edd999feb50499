import type { DrillRecord } from '#judge/measure/record.ts'
import type { SavedMap } from '#schema/journal/map.ts'
import { type App, beforeFault, healthy, type MapModel, modelledCase, product } from '#test/fixtures/modelled-map.ts'
import { doesNotApply, type Examples, fails, isUnknown, passes } from './examples.ts'
import { at, drill, interrupted, withEvidence } from './records.ts'

const hang = product({ ms: Infinity })
const error = { status: 500 }
const allOk = { ping: 'ok', product: 'ok', write: 'ok' }

const gated = (app: App, cells: SavedMap['cases'][string] = allOk, model: MapModel = {}): DrillRecord =>
  modelledCase(app, { ...model, saved: { cases: { [`app-cache-${model.fault ?? 'silent'}`]: cells } } })
const cannotStart: MapModel = { fault: 'startup', evidence: { startup: 'exited' } }
const optional: MapModel = { topology: { dependencies: [{ service: 'cache', isOptional: true }] } }
const limited: MapModel = { minBaselineMs: 5000, topology: { requests: [{ name: 'product', maxLatencyMs: 200 }] } }

function restart(app: App, changes: object = {}): DrillRecord {
  const restarts = [{ service: 'app-1', stopMs: 100, exitCode: 0, wasKilled: false, isReady: true, ...changes }]
  return modelledCase(app, { minBaselineMs: 5000, fault: 'rolling-restart', evidence: { restarts } })
}

const unreadable = (record: DrillRecord) =>
  withEvidence(record, { effects: { ...record.evidence.effects!, unreadable: [{ fromNs: at(1), toNs: at(4) }] } })

const excuses = ['outside-fault', 'cpu'] as const
const failsOnce: App = ({ name, index }) => (name === 'product' && index === 20 ? error : {})

export const mapExamples: Examples = {
  'cells-measured': [
    passes('a hang', modelledCase(hang), 'no cell is unknown'),
    passes(
      'no traffic on an unused dependency',
      modelledCase(healthy, { callee: 'vault', evidence: { matchedPackets: 0 } }),
      '',
    ),
    isUnknown('no traffic on a used one', modelledCase(healthy, { evidence: { matchedPackets: 0 } }), 'met no traffic'),
    isUnknown('a rate limit', modelledCase(product({ status: 429 }, 3)), 'for product, the app limited'),
    isUnknown(
      'a request that always fails',
      beforeFault(({ name }) => (name === 'ping' ? error : {})),
      'ping fails without a fault (status 500)',
    ),
    isUnknown(
      'a request that fails at times',
      beforeFault(({ index }) => (index % 3 === 0 ? error : {})),
      'fails without a fault',
    ),
    isUnknown(
      'a rate limit after the heal',
      modelledCase(({ phase, sinceHealMs }) => (phase === 'after' && sinceHealMs < 500 ? { status: 429 } : {})),
      'the recovery is unknown, because the app limited',
    ),
    isUnknown(
      'a request that is always slow',
      beforeFault(() => ({ ms: 600 })),
      'exceeds the p99 of 500 ms',
    ),
    isUnknown('an interruption', interrupted(modelledCase(healthy)), 'did not run to its end'),
    doesNotApply('an ordinary drill', drill([]), 'no requests to classify'),
  ],
  'optional-store': [
    passes('a short timeout', modelledCase(product({ ms: 100 }), optional), 'kept serving without cache'),
    fails(
      'errors',
      modelledCase(product(error), optional),
      'while cache was down, although it is declared optional',
      ...excuses,
      'rate-limit',
    ),
    fails('a long timeout', modelledCase(product({ ms: 2000 }), optional), 'took over 500 ms', ...excuses),
    doesNotApply('a store that is not declared optional', modelledCase(hang), 'no optional store'),
  ],
  'graceful-restart': [
    passes('a server that drains', restart(healthy), '0 of'),
    fails('one lost request', restart(failsOnce), '1 of', ...excuses, 'rate-limit'),
    fails('an ignored signal', restart(healthy, { wasKilled: true }), 'had to be killed', ...excuses),
    fails('a replica that does not return', restart(healthy, { isReady: false }), 'ready again', ...excuses),
  ],
  'max-latency': [
    passes('a prompt error', modelledCase(product(error), limited), 'product: 0 of'),
    fails('every third request', modelledCase(product({ ms: 300 }, 3), limited), 'longer than 200 ms', ...excuses),
    fails('a hang', modelledCase(hang, limited), 'longer than 200 ms', ...excuses),
    doesNotApply('a caller that cannot start', modelledCase(hang, { ...limited, ...cannotStart }), 'to start'),
  ],
  'no-worse-cell': [
    passes('a known hang', gated(hang, { ...allOk, product: 'hangs' }), 'no cell is worse'),
    passes(
      'an allowed alternative',
      gated(product({ ms: 1000 }), { ...allOk, product: 'ok or slow' }),
      'no cell is worse',
    ),
    passes('a known need', gated(hang, 'needed to start', cannotStart), 'already needed'),
    fails(
      'a hang in place of an error',
      gated(hang, { ...allOk, product: 'fails' }),
      'for product, the result changed from "fails" to "hangs"',
      ...excuses,
      'rate-limit',
    ),
    fails('a longer timeout', gated(product({ ms: 1010 })), '"ok" to "slow"', ...excuses),
    fails('every third request', gated(product(error, 3)), '"ok" to "fails"', ...excuses, 'rate-limit'),
    fails('a new need', gated(hang, allOk, cannotStart), 'now needs cache to start'),
    isUnknown('a latency near the threshold', gated(product({ ms: 800 })), 'not clearly'),
    isUnknown('a single error', gated(failsOnce, allOk, { minBaselineMs: 5000 }), 'not clearly'),
    isUnknown('a bad cell that was never saved', gated(hang, {}), 'the saved map has no result'),
    isUnknown(
      'effects that became unreadable',
      unreadable(gated(healthy, { ...allOk, effect: 'ok' }, { job: () => 0 })),
      'for effect, the saved map has "ok", but',
    ),
    doesNotApply('no saved map', modelledCase(hang), 'no map is saved'),
  ],
  'same-dependencies': [
    passes('an unchanged stack', gated(healthy), 'no dependency is new'),
    fails(
      'a new one outside the case',
      modelledCase(healthy, { saved: { dependencies: ['app -> cache'] } }),
      'app -> vault is a new',
    ),
    isUnknown('a request that is gone', gated(healthy, { ...allOk, search: 'ok' }), 'has search'),
    isUnknown(
      'a case that is gone',
      modelledCase(healthy, { saved: { cases: { 'app-db-slow': allOk } } }),
      'has app-db-slow',
    ),
  ],
}
