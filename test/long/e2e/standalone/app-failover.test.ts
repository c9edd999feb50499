// Compares each mode of database-failover with what an app observes, and with the server's own data and sessions.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseFault } from '#chaos/fault-schema.ts'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { faultOf } from '#chaos/library.ts'
import { type FailoverMode, failoverModes } from '#schema/faults/database-failover.ts'
import { manualDrill } from '#schema/world/wan.ts'
import { surveyAfterFailover } from '#features/app-failover/fault/failover.ts'
import { summarize } from '#features/app-failover/fault/sockets.ts'
import type { ComposeWorld } from '#compose/health.ts'
import { writeProject } from '../../../fixtures/compose-project.ts'
import { products } from '../../../fixtures/managed-databases.ts'
import { firedrill } from '../../../rigs/firedrill.ts'
import { eventually } from '../../../rigs/rig.ts'
import { docker } from '../../../rigs/take-world.ts'
import { testWorldName } from '../../../rigs/world-name.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import type { ContainerWorld } from '#world/running-world.ts'

const root = join(import.meta.dirname, '../../../..')
const kind = 'database-failover'
const expected = {
  reset: { write: /closed|not queryable/, connect: /closed|ECONNREFUSED/, held: {} },
  silent: { write: /^hung$/, connect: /^hung$/, held: { hung: 1, idle: 1 } },
  'read-only': {
    write: /read.only (transaction|replica|option)/,
    connect: /^ok$/,
    held: { active: 2, idle: 1 },
  },
  'new-address': { write: /^hung$/, connect: /^hung$/, held: { hung: 1, idle: 1, connecting: 1 } },
}

for (const [name, product] of Object.entries(products))
  void test(`the failover of ${name}`, async (context) => {
    const worldName = testWorldName(name)
    context.after(() => firedrill('down', '--world', worldName))
    const services = {
      app: {
        image: 'firedrill-runtime',
        command: `node app.cjs ${name}`,
        volumes: ['./app.cjs:/firedrill/app.cjs:ro'],
      },
      db: { ...product.service, networks: { default: { aliases: ['store'] } } },
    }
    const folder = writeProject(context, {
      'app.cjs': readFileSync(join(root, 'test/fixtures/held-connections.cjs'), 'utf8'),
      'docker-compose.yml': JSON.stringify({ services }),
      'topology.yaml': JSON.stringify({
        compose: 'docker-compose.yml',
        regions: { local: ['app', 'db'] },
        dependencies: { db: { url: product.url } },
        workload: { check: { get: 'http://app:8080/health' } },
      }),
    })
    const up = await firedrill(
      'up',
      '--topology',
      join(folder, 'topology.yaml'),
      '--world',
      worldName,
      '--no-dashboard',
    )
    assert.equal(up.exitCode, 0, up.stderr)
    await using world = await openWorldOn(docker, worldName)
    const fault = faultOf(world.topology, kind)
    const app = async (path: string) => (await world.gateway.get('app.local', 8080, `/${path}`, 10_000)).body
    const run = async (service: string, ...argv: string[]) =>
      (await world.exec({ site: world.topology.home, service }, argv)).stdout
    const resolve = async () => (await run('app', 'getent', 'ahostsv4', 'store')).split(' ')[0]
    const inject = (mode: FailoverMode) =>
      injectFault(world, manualDrill, parseFault({ id: mode, kind, target: 'db.local', mode, for: '5m' }))
    const address = await resolve()
    if (name === 'mysql') await run('db', ...product.shell, 'CREATE TABLE notes (note text)')

    for (const mode of failoverModes)
      await context.test(mode, async () => {
        assert.deepEqual([await app('open/used/db'), await app('open/spare/store')], ['ok', 'ok'])
        const restarts = mode === 'read-only' && name === 'postgres'
        const unblocks = mode === 'read-only' && name === 'redis'
        if (unblocks) assert.deepEqual([await app('open/blocked/db'), await app('block/blocked')], ['ok', 'hung'])
        const { entry } = await inject(mode)
        if (unblocks) assert.match(await app('error/blocked'), /UNBLOCKED .*master -> replica/)
        if (restarts) {
          assert.match(await app('error/spare'), /administrator command/)
          assert.deepEqual([await app('open/used/db'), await app('open/spare/store')], ['ok', 'ok'])
        }
        if (mode === 'read-only') assert.equal(await app('standby/used'), 'ok')
        assert.match(await app('open/early/store'), expected[mode].connect)
        if (mode === 'silent') await app('close/early')
        await proveFault(world, entry)
        const { databaseDownUntilNs = '0', availableNs, pool } = await fault.observe!(world, entry, 'proven')
        assert.ok(BigInt(databaseDownUntilNs) - BigInt(entry.injectedNs) > 4_990_000_000n)

        assert.match(await app('write/used/refused'), expected[mode].write)
        if (mode === 'reset') assert.match(await app('error/spare'), /ECONNRESET/)
        if (mode === 'read-only') {
          assert.equal(await app('read/used'), 'ok')
          assert.match(await app('write/early/refused'), expected[mode].write)
          assert.equal((await app('standby/early')) === 'ok', name !== 'mysql')
        }
        if (mode === 'read-only' && name === 'redis') {
          assert.match(await app('script/used/refused'), /READONLY/)
          assert.match(await app('transaction/used/refused'), /EXECABORT/)
        }
        assert.equal(await app('open/fresh/store'), 'ok')
        assert.equal((await resolve()) !== address, mode === 'new-address')
        const query = "dns.resolve4('db', { ttl: true }, (_, [{ address, ttl }]) => console.log(address, ttl))"
        assert.equal(await run('app', 'node', '-e', query), `${await resolve()} 5\n`)
        assert.equal(
          (await run('db', ...product.shell, ...product.sessions)).includes('spare'),
          mode === 'read-only' && !restarts,
        )
        const { demotionDoubts = {} } = await fault.observe!(world, entry, 'ending')
        const hasDoubts = mode === 'read-only' && name === 'mysql'
        assert.deepEqual(demotionDoubts, hasDoubts ? { exemptAccount: 'root', hasUntrueRole: true } : {})
        const spare = mode === 'reset' || restarts ? 2 : undefined
        assert.deepEqual([pool?.open, pool?.spare], [unblocks ? 3 : 2, spare])
        const { held, refusals } = summarize(
          mode,
          await surveyAfterFailover(world as ContainerWorld as ComposeWorld, { availableNs: availableNs! }),
          0,
        )
        assert.equal((refusals?.onOpen ?? 0) > 0, unblocks)
        assert.ok(held.every(({ service }) => service === 'app'))
        assert.deepEqual(Object.fromEntries(held.map(({ state, count }) => [state, count])), expected[mode].held)

        assert.deepEqual([await fault.probeEnded!(world, entry), await fault.isHealed(world, entry)], [null, null])
        await healFault(world, entry)
        await fault.heal(world, entry)
        assert.notEqual(await fault.probeEnded!(world, entry), null)
        assert.equal(await resolve(), address)
        assert.equal(await app(`write/fresh/${mode}`), 'ok', 'a new connection must survive the heal')
        if (restarts) await app('open/used/db')
        if (mode === 'read-only') assert.equal(await app('write/used/healed'), 'ok')
        for (const connection of ['used', 'spare', 'early', 'fresh']) await app(`close/${connection}`)
      })

    await context.test('only the acknowledged writes are stored', async () => {
      const keys = (await run('db', ...product.shell, ...product.keys)).trim().split('\n')
      assert.deepEqual(keys.toSorted(), [...failoverModes, 'healed'].toSorted())
    })

    await context.test('the only region returns from a power loss', async () => {
      const spec = parseFault({ id: 'power', kind: 'power-loss', target: 'region local', for: '5m' })
      const { entry } = await injectFault(world, manualDrill, spec)
      await proveFault(world, entry)
      await healFault(world, entry)
      await eventually('a connection', async () => (await app('open/after/db').catch(String)) === 'ok', 60_000)
    })

    await context.test('another process heals a failover during its downtime', async () => {
      const { entry } = await inject('read-only')
      assert.equal((await firedrill('fault', 'heal', '--world', worldName)).exitCode, 0)
      await assert.rejects(proveFault(world, entry), /was writable instead of/)
      assert.deepEqual([await app('open/last/db'), await app('write/last/last')], ['ok', 'ok'])
    })
  })
