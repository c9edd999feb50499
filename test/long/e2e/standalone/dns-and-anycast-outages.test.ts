import { test } from 'node:test'
import { a, ap, b, eu, na } from '#test/fixtures/layouts.ts'
import { assertCured, eventsOf } from '#test/rigs/outage-pair.ts'

void test('every area loses its route with the backbone, unless the regions fail open', () =>
  assertCured('backbone-loss', (drill) =>
    [na, eu, ap].every((area) => eventsOf(drill, 'route-moved', area).some(({ detail }) => detail?.['to'] === null)),
  ))

void test('an empty record lasts for its negative TTL', () =>
  assertCured('empty-record', ({ rto }) => (rto.restoredMs ?? 0) >= 20_000))

void test('a blind checker declares a healthy region down, unless it is outvoted', () =>
  assertCured('blind-checker', (drill) =>
    eventsOf(drill, 'region-down', a).some(({ detail }) => detail?.['region'] === b),
  ))
