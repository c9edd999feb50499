import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import { clientInCi, damageOf, testAdvice } from '#test/harm/advice.ts'

void suite('clients in ordinary trouble', { concurrency: true }, () => {
  testAdvice(clientInCi)

  // The planted settings are firedrill's former advice.
  void test('query_timeout makes node-postgres lose a write and commit part of a transaction', async (context) => {
    const damage = await damageOf(context, {
      client: 'node-postgres',
      name: 'planted',
      settings: 'defaults',
      replacements: [['new Pool({', 'new Pool({ query_timeout: 10_000, connectionTimeoutMillis: 3000,']],
      serverSettings: null,
      operations: ['transaction'],
      troubles: ['lock-wait'],
    })
    assert.deepEqual(new Set(damage.map(({ kind }) => kind)), new Set(['lost', 'partial']))
  })
})
