// A manifest of Redis must show each changed key, but not one that has expired.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compareStores } from '#compose/state/manifest/stores.ts'
import type { ReplicaServer } from '#databases/replication.ts'
import { listDifferences, openManifests } from '../rigs/manifests.ts'
import { eventually } from '../rigs/rig.ts'
import { startReplicaPair } from '../rigs/second-region-replicas.ts'

const url = 'redis://:secret@db'

/** The set and the hash are large enough to be hash tables, whose order differs between servers. */
const commands = String.raw`
  EVAL "for n = 1, 5000 do redis.call('SET', 'key:' .. n, n); redis.call('SADD', 'set', 'm' .. n); redis.call('HSET', 'hash', n, n) end" 0
  SET "odd \n\xff key" "\x00"
  RPUSH list a b
  ZADD ranks 0.1 a 2 b
  XADD stream * field value
  XGROUP CREATE stream workers 0
  XREADGROUP GROUP workers first STREAMS stream >
  SET session a EX 3600
  FUNCTION LOAD "#!lua name=tools\nredis.register_function('one', function() return 1 end)"
  ACL SETUSER narrow on >secret +@all ~key:*
  SELECT 3
  SET elsewhere 1`

const send = ({ run }: ReplicaServer, text: string) =>
  run(['sh', '-c', 'printf "%s\\n" "$0" | redis-cli', text], { REDISCLI_AUTH: 'secret' })

test('manifests of Redis', async (context) => {
  const command = ['redis-server', '--requirepass', 'secret', '--dir', '/tmp']
  await using pair = await startReplicaPair(url, { image: 'firedrill-redis', entrypoint: [], command })
  using manifests = openManifests()
  const { a, b } = pair
  assert.doesNotMatch(await send(a, commands), /ERR/)
  await pair.follow(b, a)
  const original = await manifests.ofStore(a.host, url)
  const differencesOf = async ({ host }: ReplicaServer) => listDifferences(original, await manifests.ofStore(host, url))

  await context.test('a replica is equal', async () => {
    assert.deepEqual(await differencesOf(b), [])
  })

  await context.test('a key that has expired since the first manifest is left out', async () => {
    const listWithKey = async () => {
      await send(a, 'SELECT 5\nSET brief 1 PX 2000')
      const manifest = await manifests.ofStore(a.host, url)
      return manifest.tables.get('db5')?.count === 1 && manifest
    }
    const before = await eventually('a manifest with the key', listWithKey)
    await eventually('the expiry', async () => (await send(a, 'SELECT 5\nEXISTS brief')).endsWith('0'))
    const after = await manifests.ofStore(a.host, url)
    assert.deepEqual(await listDifferences(before, after), [])
    const { tables } = await compareStores(before, after)
    assert.deepEqual(
      tables.map((table) => table.before),
      [5007, 1, 0],
    )
  })

  await context.test('each changed key counts, also one that would expire later', async () => {
    await pair.promote(b)
    const changes = [
      'DEL session',
      'HSET hash 7 8',
      'LSET list 0 c',
      'EXPIRE key:1 3600',
      'XGROUP DESTROY stream workers',
    ]
    await send(b, [...changes, 'FUNCTION FLUSH', 'SELECT 3', 'FLUSHDB'].join('\n'))
    assert.deepEqual(await differencesOf(b), [
      'db0: 5007 -5 +4 = 5006',
      'db3: 1 -1 +0 = 0',
      'functions: code of the functions missing',
    ])
  })

  await context.test('an account that cannot read every key is an error, which names no key', async () => {
    await assert.rejects(manifests.ofStore(a.host, 'redis://narrow:secret@db'), (error: Error) => {
      assert.match(error.message, /The account narrow needs \+@read/)
      assert.doesNotMatch(error.message, /session|ranks|stream|list'|hash|odd|'set/)
      return true
    })
    await assert.rejects(manifests.ofStore(a.host, 'redis://:wrong@db'), /NOAUTH|WRONGPASS/)
  })
})
