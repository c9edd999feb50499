import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { reportCommand, withoutCaseSelection } from './print-drill.ts'

test("a retry keeps the user's options, but not their selection of cases", () => {
  const argv = 'run book -c a --world w --case b,c --case=d -ce --failed --set x=1'.split(' ')
  assert.equal(withoutCaseSelection(argv).join(' '), 'run book --world w --set x=1')
})

test('the command for an older report names the drill, relative to the working directory', () => {
  assert.equal(reportCommand(resolve('drills/one')), './firedrill report --open one')
  assert.equal(reportCommand(resolve('my results/one')), "./firedrill report --open 'my results/one'")
})
