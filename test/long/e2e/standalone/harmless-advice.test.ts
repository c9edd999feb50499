import assert from 'node:assert/strict'
import { suite, test } from 'node:test'
import { damageOf, otherClients, testAdvice } from '#test/harm/advice.ts'

for (const client of otherClients) void suite(client, { concurrency: true }, () => testAdvice(client))

void test('a timeout of 50 ms makes redis-py repeat a write', async (context) => {
  const damage = await damageOf(context, {
    client: 'redis-py',
    name: 'planted',
    settings: 'defaults',
    replacements: [['Redis(', 'Redis(socket_timeout=0.05,']],
    serverSettings: null,
    operations: ['write'],
    troubles: ['short-stall', 'long-stall'],
  })
  assert.deepEqual(new Set(damage.map(({ kind }) => kind)), new Set(['repeated']))
})
