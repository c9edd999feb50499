import assert from 'node:assert/strict'
import { test } from 'node:test'
import { regionLost } from '#test/fixtures/dashboard-states.ts'
import { headlineOf } from './headline.ts'

void test('the headline counts the seconds of an outage', () => {
  const headline = headlineOf(regionLost, regionLost.clients.sinceMs! + 7200)
  assert.partialDeepStrictEqual(headline, { tone: 'bad', text: 'Down', duration: ' for 7 s' })
})

void test('a verdict is shown until the next command starts', () => {
  const drill = { ...regionLost.drill!, state: 'ended', verdict: 'pass', isAlive: false } as const
  assert.equal(headlineOf({ ...regionLost, drill, busyWith: null }, 0).text, 'PASS')
  assert.equal(headlineOf({ ...regionLost, drill: { ...drill, hasWeaknesses: true }, busyWith: null }, 0).text, 'WARN')
  assert.equal(headlineOf({ ...regionLost, drill, busyWith: 'gameday' }, 0).text, 'Preparing')
})
