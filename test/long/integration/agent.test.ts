// Tests the agent against real Postgres: the node-side rules of contributing/safety.md and two failure scenarios
// observed in practice. The tests share one set of nodes and run in order.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { clusterOf } from '#orchestrator/agent/paths.ts'
import { exportedTail } from '#services/shared/reference/agent.ts'
import { type History, lsnToBigInt } from '#services/shared/reference/epoch.ts'
import { historyFileName, segmentBytes, segmentName } from '#services/shared/reference/wal.ts'
import { CallRefused } from '#util/errors.ts'
import { a as regionA, b as regionB, c as regionC } from '#test/fixtures/layouts.ts'
import { ordersDataSet } from '#test/fixtures/reference-layouts.ts'
import { type AgentNode, AgentNodes, failOverTo, promiseWithPosition, writeAlone } from '#test/rigs/agent-nodes.ts'
import { eventually } from '#test/rigs/rig.ts'

let nodes: AgentNodes | undefined
let a: AgentNode
let b: AgentNode
let c: AgentNode
let all: AgentNode[] = []
const cluster = clusterOf(regionC, ordersDataSet)
let epoch = 0
let history: History = []

before(async () => {
  nodes = await AgentNodes.start()
  ;({ a, b, c } = nodes)
  all = nodes.all
})
after(async () => nodes?.[Symbol.asyncDispose]())

async function failOver(primary: AgentNode): Promise<void> {
  epoch += 1
  history = await failOverTo(
    epoch,
    primary,
    all.filter((node) => node !== primary),
  )
}

const isRefused = (error: unknown): boolean => error instanceof CallRefused && error.status === 409

void test('three fresh nodes: promise, promote, follow, and a quorum commit', async () => {
  const fresh = await Promise.all(all.map((node) => node.status()))
  assert.deepEqual(
    fresh.map((status) => status.position),
    Array.from({ length: 3 }, () => fresh[0]?.position),
  )
  await failOver(a)
  await a.order('first')
  assert.deepEqual(await a.keys(), ['first'])
  const status = await eventually('both followers to connect', async () => {
    const status = await a.status()
    return status.followers.length === 2 && status
  })
  assert.equal(status.state, 'primary')
  assert.equal(status.epochCommitted, true)
  assert.equal(await a.sql('SELECT epoch, region FROM firedrill.epoch'), '1|a')
})

void test('rule 1: after a promise, a node receives no WAL and confirms no commit', async () => {
  epoch += 1
  const promiseBoth = () => Promise.all([promiseWithPosition(b, epoch), promiseWithPosition(c, epoch)])
  const [fromB, fromC] = await promiseBoth()
  await writeAlone(a, 'CREATE TABLE unseen ()')
  const later = await promiseBoth()
  assert.deepEqual(
    later.map((reply) => reply.position),
    [fromB.position, fromC.position],
  )
  const waiting = a.order('never-confirmed')
  await eventually(
    'the commit to wait',
    async () => (await a.sql(`SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)) === '1',
  )
  const fromA = await promiseWithPosition(a, epoch)
  assert.equal((await a.status()).state, 'standby')
  assert.doesNotMatch(await a.log(), /the database system is (starting up|not yet accepting)/, 'a backend was wasted')
  assert.doesNotMatch(await waiting, /INSERT/)
  assert.ok(lsnToBigInt(fromA.position.lsn) > lsnToBigInt(fromB.position.lsn))
})

void test('rule 1: a promise survives a kill of the node, and a lower epoch is refused', async () => {
  await b.kill()
  await b.start()
  const status = await b.status()
  assert.equal(status.promised, epoch)
  assert.equal(status.state, 'standby')
  assert.equal(status.following, null)
  await assert.rejects(b.promise(epoch - 1), isRefused)
  await assert.rejects(b.follow(epoch - 1, regionA, history), isRefused)
})

void test('rule 2: a node is promoted only in the promised epoch, and only once per epoch', async () => {
  await assert.rejects(b.promote(epoch - 1), isRefused)
  await assert.rejects(b.promote(epoch + 1), isRefused)
  assert.equal((await b.status()).state, 'standby')
  // One candidate stalls after the promise, and another overtakes it with a higher epoch.
  await Promise.all(all.map((node) => node.promise(epoch + 1)))
  await assert.rejects(b.promote(epoch), isRefused)
  epoch += 1
})

void test('scenario 2: the unacknowledged WAL of an old primary is exported and rewound', async () => {
  const [, fromB] = await Promise.all([promiseWithPosition(a, epoch), promiseWithPosition(b, epoch)])
  const next = [...fromB.history, { epoch, startLsn: fromB.position.lsn }]
  // c stays disconnected, so the quorum needs a, which has WAL that b does not have.
  const promoted = b.promote(epoch)
  const follow = await a.follow(epoch, regionB, next)
  assert.equal(follow.way, 'rewind')
  await a.streams(regionB)
  await promoted
  history = next
  assert.deepEqual(await a.keys(), ['first'])
  assert.equal((await a.status()).history.at(-1)?.epoch, epoch)
  const kinds = (await a.events()).map((event) => event.kind)
  assert.ok(kinds.includes('agent-exported'))
  const [name] = (await a.exports()).slice(-1)
  const tail = await a.get(`/exports/${name}`, exportedTail)
  assert.deepEqual(
    tail.orders.map((order) => order['idempotency_key']),
    ['never-confirmed'],
  )
  assert.equal((await c.follow(epoch, regionB, history)).way, 'attach')
  await c.streams(regionB)
  assert.equal((await c.follow(epoch, regionB, history)).way, 'already')
})

void test('rule 2: a promotion that has no quorum does not block a higher promise', async () => {
  epoch += 1
  await Promise.all(all.map((node) => node.promise(epoch)))
  const stuck = c.promote(epoch)
  stuck.catch(() => undefined)
  await eventually('c to wait for its quorum', async () => (await c.status()).state === 'primary')
  assert.equal((await c.status()).epochCommitted, false)
  epoch += 1
  const reply = await promiseWithPosition(c, epoch)
  await assert.rejects(stuck, isRefused)
  // Rule 3: c's position is in the epoch that it started, even though no standby confirmed it.
  assert.equal(reply.position.epoch, epoch - 1)
})

void test('scenario 1: two nodes promoted independently with the same timeline ID have diverged', async () => {
  // c started the last epoch alone. b is now promoted at the same LSN and gets the same timeline ID.
  const [fromB] = await Promise.all([promiseWithPosition(b, epoch), a.promise(epoch)])
  history = [...fromB.history, { epoch, startLsn: fromB.position.lsn }]
  const promoted = b.promote(epoch)
  assert.equal((await c.follow(epoch, regionB, history)).way, 'rewind')
  await c.streams(regionB)
  await promoted
  await b.order('after-story-1')
  await eventually('c to have the order', async () => (await c.keys()).includes('after-story-1'))
  assert.equal((await a.follow(epoch, regionB, history)).way, 'attach')
  await a.streams(regionB)
})

void test('rule 4: following adopts the epoch first, and one epoch has one primary', async () => {
  const adopted = epoch + 1
  const next = [...history, { epoch: adopted, startLsn: (await promiseWithPosition(b, adopted)).position.lsn }]
  assert.equal((await a.follow(adopted, regionB, next)).way, 'attach')
  assert.equal((await a.status()).promised, adopted)
  await assert.rejects(a.promise(epoch), isRefused)
  await assert.rejects(a.follow(adopted, regionC, next), isRefused)
  await b.promote(adopted)
  epoch = adopted
  history = next
  await c.follow(epoch, regionB, history)
  await Promise.all([a.streams(regionB), c.streams(regionB)])
})

void test('rule 4: a follower of an earlier epoch does not confirm, even if it streams', async () => {
  await failOver(b)
  epoch += 1
  // c is not contacted, so it keeps streaming from b under the old epoch during b's promotion.
  const [fromB] = await Promise.all([promiseWithPosition(b, epoch), a.promise(epoch)])
  const next = [...fromB.history, { epoch, startLsn: fromB.position.lsn }]
  const promoted = b.promote(epoch)
  await eventually(
    'c to keep streaming from b',
    async () =>
      (await b.sql(
        `SELECT count(*) FROM pg_stat_replication WHERE application_name LIKE 'c-%' AND state = 'streaming'`,
      )) === '1' && (await b.status()).state === 'primary',
  )
  assert.equal(await b.sql(`SELECT string_agg(sync_state, ',') FROM pg_stat_replication`), 'async')
  assert.equal((await b.status()).epochCommitted, false)
  await a.follow(epoch, regionB, next)
  await promoted
  history = next
  await c.follow(epoch, regionB, history)
  await c.streams(regionB)
})

void test('rule 5: an incomplete node has no vote, even after a restart, and a higher promise aborts its rebuild', async () => {
  // Diverged WAL on a forces a rewind, which is then interrupted.
  await failOver(a)
  epoch += 1
  await Promise.all([b.promise(epoch), c.promise(epoch)])
  await writeAlone(a, 'CREATE TABLE tail ()')
  const [, fromB] = await Promise.all([a.promise(epoch), promiseWithPosition(b, epoch)])
  history = [...fromB.history, { epoch, startLsn: fromB.position.lsn }]
  const promoted = b.promote(epoch)
  await c.follow(epoch, regionB, history)
  await promoted
  assert.equal((await a.follow(epoch, regionB, history)).way, 'rewind')
  await eventually('a to be incomplete', async () => !(await a.status()).consistent)
  await a.kill()
  await a.start()
  const reply = await a.promise(epoch + 1)
  assert.equal(reply.consistent, false)
  assert.equal(reply.position, null)
  await assert.rejects(a.promote(epoch + 1), isRefused)
  epoch += 1
  const [again] = await Promise.all([promiseWithPosition(b, epoch), c.promise(epoch)])
  history = [...again.history, { epoch, startLsn: again.position.lsn }]
  await Promise.all([b.promote(epoch), c.follow(epoch, regionB, history)])
  assert.equal((await a.follow(epoch, regionB, history)).way, 'basebackup')
  await a.streams(regionB)
})

void test('kill -9 of the postmaster is detected, and Postgres restarts only on a command', async () => {
  await b.run('sh', '-c', 'kill -9 $(head -1 /var/lib/firedrill/postgres/data/postmaster.pid)')
  await eventually('the crash to be reported', async () => (await b.status()).state === 'crashed')
  epoch += 1
  // Concurrent promises must share one search for the end of the WAL, because each search opens a session.
  const down = await Promise.all(Array.from({ length: 8 }, () => b.promise(epoch)))
  assert.ok(down.every(({ position }) => position === null))
  await Promise.all([c.promise(epoch), promiseWithPosition(a, epoch), promiseWithPosition(b, epoch)])
  const sessions = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'agent' AND pid <> pg_backend_pid()"
  assert.equal(await b.sql(sessions), '1')
  assert.equal((await b.status()).state, 'standby')
  await failOver(a)
})

void test('Postgres starts even if its stale socket lock names a live process, such as that of another data set', async () => {
  const lock = '/var/run/postgresql/.s.PGSQL.5432.lock'
  const other = 'setpriv --reuid=postgres --clear-groups sleep 1000 >/dev/null 2>&1 &'
  await c.run('sh', '-c', `${other} kill -9 $(head -1 ${cluster.data}/postmaster.pid); echo $! > ${lock}`)
  await failOver(a)
})

void test('a node reports the epoch that it started, and does not start it again after a restart', async () => {
  await a.kill()
  await a.start()
  await assert.rejects(a.promote(epoch), isRefused)
  const [fromA, fromC] = await Promise.all([a.promise(epoch), c.promise(epoch)])
  assert.equal(fromA.begun, epoch)
  assert.ok(fromC.begun < epoch)
  await failOver(b)
})

void test('malformed and unauthorized commands are rejected', async () => {
  await assert.rejects(a.promise(0), (error) => error instanceof CallRefused && error.status === 400)
  await assert.rejects(a.follow(epoch + 1, regionB, [{ epoch: 2, startLsn: '0/1' }]), isRefused)
  await assert.rejects(
    a.get('/exports/nothing', exportedTail),
    (error) => error instanceof CallRefused && error.status === 404,
  )
})

void test('rule 1: while replay is stalled, a promise reports no position instead of an outdated one', async () => {
  await failOver(a)
  const startup = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"
  const replay = await c.sql(startup)
  const received = async (): Promise<bigint> =>
    lsnToBigInt(await c.sql('SELECT coalesce(flushed_lsn, pg_last_wal_receive_lsn()) FROM pg_stat_wal_receiver'))
  await c.run('kill', '-STOP', replay)
  try {
    await a.order('flushed by c, and not replayed')
    const written = lsnToBigInt(await a.sql('SELECT pg_current_wal_flush_lsn()'))
    await eventually('c to have flushed it', async () => (await received()) >= written)
    epoch += 1
    // The first call makes the promise. The second finds it already made and retries the position.
    for (const reply of [await c.promise(epoch), await c.promise(epoch)]) {
      assert.equal(reply.consistent, true)
      assert.equal(reply.position, null)
    }
    await assert.rejects(c.promote(epoch), isRefused)
    // Make the search fail, so that the next promise has to start a new one.
    await c.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'agent'")
  } finally {
    await c.run('kill', '-CONT', replay)
  }
  const fromC = await promiseWithPosition(c, epoch)
  await promiseWithPosition(a, epoch)
  history = [...fromC.history, { epoch, startLsn: fromC.position.lsn }]
  const promoted = c.promote(epoch)
  await b.follow(epoch, regionC, history)
  await promoted
  assert.ok((await c.keys()).includes('flushed by c, and not replayed'))
  await a.follow(epoch, regionC, history)
  await Promise.all([a.streams(regionC), b.streams(regionC)])
})

void test('a node attached to a standby before its promotion still reports its position', async () => {
  await failOver(a)
  await a.order('before the move')
  epoch += 1
  const ahead = await c.follow(epoch, regionB, history, true)
  assert.equal(ahead.way, 'attach')
  await c.streams(regionB)
  // The old primary disappears during the switchover, so these two must form a majority with valid positions.
  const fromB = await promiseWithPosition(b, epoch)
  await eventually('c to have all that b has', async () => (await c.status()).position?.lsn === fromB.position.lsn)
  const fromC = await promiseWithPosition(c, epoch)
  assert.equal(fromC.consistent, true)
  assert.deepEqual([fromC.position, fromC.history], [fromB.position, fromB.history])
  const next = [...fromB.history, { epoch, startLsn: fromB.position.lsn }]
  const [, follow] = await Promise.all([b.promote(epoch), c.follow(epoch, regionB, next)])
  assert.equal(follow.way, 'attach')
  await c.streams(regionB)
  assert.ok((await b.keys()).includes('before the move'))
})

for (const isRestarted of [false, true])
  void test(`rule 1: a stream that was cut in a timeline's first segment hides no WAL from a ${isRestarted ? 'restart' : 'promotion'}`, async () => {
    await failOver(a)
    const key = `confirmed in epoch ${epoch}`
    await a.order(key)
    await eventually('c to have the order', async () => (await c.keys()).includes(key))
    const timeline = Number.parseInt(await a.sql('SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)'), 16)
    epoch += 1
    const { position } = await promiseWithPosition(c, epoch)
    await Promise.all([a.promise(epoch), b.promise(epoch)])
    // Imitate the files of a walreceiver that has learned of a new timeline, and has written one page of it.
    const segment = Math.floor(Number(lsnToBigInt(position.lsn)) / segmentBytes)
    const [parent, child] = [timeline, timeline + 1].map((id) => segmentName(id, segment))
    const script = `cd ${cluster.data}/pg_wal && head -c 8192 ${parent} >${child} && truncate -s ${segmentBytes} ${child} &&
      (cat ${historyFileName(timeline)}; printf '${timeline}\\t${position.lsn}\\tcut\\n') >next && mv next ${historyFileName(timeline + 1)}`
    assert.equal(await c.run('setpriv', '--reuid=postgres', '--clear-groups', 'sh', '-c', script), '')
    if (isRestarted) {
      await c.kill()
      await c.start()
    }
    await failOver(c)
    assert.equal(history.at(-1)?.startLsn, position.lsn)
    assert.ok((await c.keys()).includes(key))
  })

void test('a node that lost its disk has no vote, rejects commands for the old disk, and recovers through a base backup', async () => {
  await failOver(a)
  await a.order('confirmed by c')
  const { disk } = c
  await c.loseDisk()
  await c.start()
  assert.notEqual(c.disk, disk)
  const promise = await promiseWithPosition(c, epoch)
  assert.deepEqual([promise.empty, promise.disk, promise.position.epoch, promise.begun], [true, c.disk, 0, 0])
  await assert.rejects(c.promote(epoch, 'quorum', disk), isRefused)
  await assert.rejects(c.follow(epoch, regionA, history, false, disk), isRefused)
  await assert.rejects(c.original(disk), isRefused)
  assert.equal((await c.follow(epoch, regionA, history)).way, 'basebackup')
  await c.streams(regionA)
  assert.ok((await c.keys()).includes('confirmed by c'))
  // The node must not count as empty after a restart.
  await c.kill()
  await c.start()
  assert.equal((await c.status()).empty, false)
  await failOver(a)
})

void test('a promise does not wait for a follow command that is blocked on a dead primary', async () => {
  await failOver(a)
  await a.kill()
  await eventually('b to have lost its stream', async () => !(await b.status()).streaming)
  const follow = assert.rejects(b.follow(epoch, regionA, history), /superseded by a promise|promised/)
  epoch += 1
  assert.equal((await promiseWithPosition(b, epoch)).epoch, epoch)
  await follow
  await a.start()
  await failOver(b)
})

void test('a new primary completes a checkpoint promptly, which pg_rewind and WAL removal depend on', async () => {
  await failOver(a)
  // Dirty many pages, because a spread checkpoint sleeps after each one while it is on schedule.
  await a.sql(`CREATE TABLE pages AS SELECT repeat(md5(n::text), 60) AS page FROM generate_series(1, 6000) AS n`)
  await failOver(b)
  await eventually('a checkpoint on the new timeline', async () => {
    const known = await b.sql(
      `SELECT timeline_id, left(pg_walfile_name(pg_current_wal_lsn()), 8) FROM pg_control_checkpoint()`,
    )
    const [checkpointed, current = ''] = known.split('|')
    return Number(checkpointed) === Number.parseInt(current, 16)
  })
})
