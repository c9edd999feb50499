import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findSecrets, redactor } from './secrets.ts'

void test('a Rails key, a Go DSN, a Redis AUTH and a password in ASCII-only JSON are removed', () => {
  const settings = {
    SECRET_KEY_BASE: 'one',
    DSN: 'app:two@tcp(db)/shop',
    command: 'redis-cli auth three',
    SECRET: 'fünf',
  }
  assert.equal(redactor(findSecrets(settings))(String.raw`one two three f\u00fcnf shop`), '*** *** *** *** shop')
})
