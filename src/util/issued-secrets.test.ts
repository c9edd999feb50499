import assert from 'node:assert/strict'
import { test } from 'node:test'
import { marksOf, redactMarked } from './issued-secrets.ts'

test('tokens that no client has received are redacted, but names are not', () => {
  const tokens = '9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9 qXwTzRkLmNaBvYcPdUeHsGjF'
  assert.equal(redactMarked(tokens, new Set()), '*** *** ***')
  const names = 'SQLTransientConnectionException 2026-12-30T081500-database-failover-local-17 HikariPool-1-housekeeper'
  assert.equal(redactMarked(names, new Set()), names)
  const cookie = 'wordpress_sec_5c016e8f0f95f039102cbe8366c5c7f3=***'
  assert.equal(redactMarked(cookie, new Set()), cookie)
})

test('an issued token is removed even where it looks like the name of a cookie', () => {
  const token = 'q7Zr2kXn5planted'
  assert.equal(redactMarked(`Cookie: ${token}=***`, new Set(marksOf(token))), 'Cookie: ***=***')
})
