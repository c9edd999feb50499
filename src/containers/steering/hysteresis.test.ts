import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Hysteresis } from './hysteresis.ts'

/** One check per second and character: `+` passes. The result has `U` or `d` for the state after each. */
function states(checks: string, holdDownMs = 0): string {
  const state = new Hysteresis({ fall: 2, rise: 3, 'hold-down': holdDownMs })
  return checks.replaceAll(/./g, (check, second: number) => {
    state.observe(check === '+' ? null : 'timeout', second * 1000)
    return state.problem === null ? 'U' : 'd'
  })
}

test('the state changes only after consecutive results', () => {
  assert.equal(states('+-+-+--++-+++'), 'UUUUUUddddddU')
})

test('hold-down restarts with every failure, and does not delay the first start', () => {
  assert.equal(states('--+--++++-+++++', 4000), 'ddUUddddddddddU')
})
