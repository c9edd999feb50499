// Interpretation of the app's responses to writes (docs/learn/app-contract.md, rule 6).
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseWriteResponse } from './region-app.ts'

const done = JSON.stringify({ id: '5f0c6f0e-8f0b-4c9e-9f53-0d1d8f1d8b11', region: 'a', epoch: 7 })
const error = JSON.stringify({ message: 'why' })

for (const [status, body, kind] of [
  [201, done, 'committed'],
  [200, done, 'committed'],
  [201, '{}', 'unanswered'],
  [204, '', 'unanswered'],
  [503, error, 'not-done'],
  [400, error, 'refused'],
  [409, error, 'refused'],
  [500, error, 'unanswered'],
  [504, error, 'unanswered'],
  [302, '', 'unanswered'],
] as const)
  test(`${status} with ${body || 'nothing'} is ${kind}`, () => {
    const served = parseWriteResponse(status, body)
    assert.equal(served.kind, kind)
    if (body === error) assert.equal('reason' in served && served.reason, 'why')
  })
