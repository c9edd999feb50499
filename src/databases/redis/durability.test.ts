import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseDurability } from './durability.ts'

const parse = (...lines: string[]) => parseDurability(lines.join('\r\n'))

void test('only a server without an append-only file loses writes when it is killed', () => {
  assert.equal(parse('aof_enabled:0').lossySettings[0]?.setting, 'appendonly no')
  assert.deepEqual(parse('aof_enabled:1').lossySettings, [])
})

void test('a server is a cache if any key can be evicted, or all keys expire', () => {
  assert.equal(parse('maxmemory_policy:allkeys-lru', 'db0:keys=3,expires=0,avg_ttl=0').isCache, true)
  assert.equal(parse('db0:keys=3,expires=3,avg_ttl=9').isCache, true)
  assert.equal(parse('db0:keys=3,expires=3,avg_ttl=9', 'db1:keys=1,expires=0,avg_ttl=0').isCache, false)
})

void test('a server that has loaded a snapshot or an append-only file did not start empty', () => {
  const keys = 'db0:keys=3,expires=3,avg_ttl=9'
  assert.equal(parse('aof_enabled:0', 'rdb_last_load_keys_loaded:0', keys).isEmpty, true)
  assert.equal(parse('aof_enabled:0', 'rdb_last_load_keys_loaded:3', keys).isEmpty, false)
  assert.equal(parse('aof_enabled:1', 'rdb_last_load_keys_loaded:0', keys).isEmpty, false)
})
