// The replicas of a generated second region, on real servers. test/long/integration/second-region-mysql.test.ts has more.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ReplicaServer } from '#databases/replication.ts'
import { findOwnPaths } from '#compose/state/store-mounts.ts'
import { countRows, insertRows, promoteWithRelayLog, sql, startMysqlPair } from '../rigs/second-region-mysql.ts'
import { buildMariadbImage } from '../rigs/mysql-server.ts'
import { docker } from '../rigs/run-program.ts'
import { loginTo, runCommand, runScript, startReplicaPair } from '../rigs/second-region-replicas.ts'

test('a copy of a busy MariaDB follows it read-only, and applies its whole relay log at the promotion', async () => {
  await buildMariadbImage()
  await using pair = await startMysqlPair('firedrill-mariadb')
  const { a, b, replication } = pair
  assert.equal((await findOwnPaths(a))![0], '/var/lib/mysql')
  const asApp = { ...a, url: { ...a.url, user: 'app' } }
  await assert.rejects(replication.prepareSource(asApp), /account app lacks .*BINLOG ADMIN.* mysql:..root:/)
  await assert.rejects(replication.dumps!.checkRights(asApp), /account app lacks a privilege/)
  assert.equal(await replication.prepareSource(a).then(() => replication.refusesWrites(a)), false)

  await Promise.all([insertRows(a, 200), pair.follow(b, a)])
  await pair.catchUp(a, b)
  assert.equal(await countRows(b), 200)
  assert.equal(await replication.refusesWrites(b), true)
  assert.equal(await replication.readLink!(b), 'running')
  await sql(b, 'STOP REPLICA')
  assert.equal(await replication.readLink!(b), 'stopped')
  await sql(b, 'START REPLICA')

  await promoteWithRelayLog(pair, 20)
  assert.equal(await replication.readLink!(b), 'none')
  await pair.crash(b)
  await sql(b, 'INSERT notes VALUES ()', 'app')
})

test('a Redis with an ACL and without persistence keeps its role after a crash, and returns as a replica', async () => {
  const users = `--user default off --user admin on ">$PASSWORD" "~*" "&*" +@all --user app on ">$PASSWORD" +@all -@admin`
  const command = `sh -c 'cd /tmp && exec redis-server --save "" ${users}'`
  const service = { image: 'firedrill-redis', command, environment: { PASSWORD: 'hunter2' } }
  await using pair = await startReplicaPair('redis://admin:hunter2@queue', service)
  const { a, b, replication } = pair
  const call = ({ run }: ReplicaServer, ...words: string[]) =>
    run(['redis-cli', '--user', 'admin', ...words], { REDISCLI_AUTH: 'hunter2' })
  await assert.rejects(
    replication.prepareSource({ ...a, url: { ...a.url, user: 'app' } }),
    /account app .*REPLICAOF.*NOPERM/,
  )
  assert.equal(await replication.refusesWrites(a), false)

  assert.deepEqual(await findOwnPaths(a), ['/tmp'])
  await assert.rejects(findOwnPaths({ ...a, url: { ...a.url, user: 'app' } }), /refused CONFIG/)

  await call(a, 'RPUSH', 'jobs', 'first')
  await pair.follow(b, a)
  await pair.crash(b)
  assert.equal(await replication.refusesWrites(b), true)
  await call(a, 'RPUSH', 'jobs', 'second')
  await pair.catchUp(a, b)

  await runScript(a, replication.salvage(loginTo(a), '/tmp/saved.rdb'))
  await a.run(['grep', '-q', 'second', '/tmp/saved.rdb'])
  await docker('kill', a.host)
  await assert.rejects(runCommand(b, replication.promotion({ ...loginTo(b), user: 'app' })), /is not the primary/)
  assert.equal(await replication.readLink!(b), 'running')
  await pair.promote(b)
  assert.equal(await replication.readLink!(b), 'none')
  await call(b, 'RPUSH', 'jobs', 'third')
  await pair.follow(a, b)
  assert.equal(await replication.refusesWrites(a), true)
  assert.equal(await call(a, 'LRANGE', 'jobs', '0', '-1'), 'first\nsecond\nthird')
  await pair.crash(b)
  assert.equal(await replication.refusesWrites(b), false)
})
