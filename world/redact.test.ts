import assert from 'node:assert/strict'
import { test } from 'node:test'
import { redactorOf, secretsVariable } from './redact.ts'

test('secrets are recovered from an environment and removed in plain, URL and JSON form', () => {
  const redact = redactorOf(Object.entries(secretsVariable(['', 'p$', 'p$"@x'])).map((pair) => pair.join('=')))
  assert.equal(redact('p$"@x u:p%24%22%40x@db "p$\\"@x" p$ p'), '*** u:***@db "***" *** p')
  assert.equal(redactorOf([])('p$'), 'p$')
})
