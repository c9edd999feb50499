// Compares the verdicts about an app's tables with the rows in each kind of server.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { journal as journalShape } from '#test/fixtures/journal-schema.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { products } from '#test/fixtures/managed-databases.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { docker } from '#test/rigs/take-world.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { checkout } from '#world/host/checkout.ts'

const runbook = `title: Reset
load: { rate: 3/s, sample: 20 }
method:
  - fault: { id: failover, kind: database-failover, target: db, mode: reset, downtime: 3s }
  - { hold: 15s, until: recovered }`
const countOrphans = `SELECT (SELECT count(*) FROM payments) - (SELECT count(*) FROM orders)`

for (const name of ['postgres', 'mysql'] as const)
  void test(`${name}: a short transaction is cut at a low rate, and only its missing half fails`, async (context) => {
    const { url, service, shell } = products[name]
    const worldName = testWorldName('tables')
    context.after(() => firedrill('down', '--world', worldName))
    const app = {
      image: 'firedrill-runtime',
      command: ['node', 'app.cjs', url, 'redis://:hunter2@kv:6380'],
      volumes: ['./app.cjs:/firedrill/app.cjs:ro'],
    }
    const folder = writeProject(context, {
      'app.cjs': readFileSync(join(checkout, 'test/fixtures/many-tables.cjs'), 'utf8'),
      'docker-compose.yml': JSON.stringify({ services: { app, db: service, kv: products.redis.service } }),
      'reset.yaml': runbook,
    })
    async function drill(style: string, effect?: object) {
      const dependencies = { db: { url }, kv: { url: app.command.at(-1) } }
      const workload = { write: { put: `http://app:8080/${style}/{key}` }, effect }
      const topology = join(folder, 'topology.yaml')
      writeFileSync(topology, JSON.stringify({ compose: 'docker-compose.yml', dependencies, workload }))
      const options = ['--topology', topology, '--world', worldName, '--no-dashboard', '--json']
      const { stdout, stderr } = await firedrill('run', join(folder, 'reset.yaml'), ...options)
      context.diagnostic(stderr)
      assert.notEqual(stdout, '', stderr)
      const journal = journalShape.parse(JSON.parse(stdout))
      assert.equal(journal.faults[0]!.transactionsCut, 1)
      await using world = await openWorldOn(docker, worldName)
      const orphans = await world.exec({ site: world.topology.home, service: 'db' }, [...shell, countOrphans])
      return { journal, orphans: Number(orphans.stdout) }
    }

    const safe = await drill('safe', name === 'postgres' ? { within: '10s' } : undefined)
    assert.deepEqual([safe.journal.verdict, safe.orphans], ['pass', 0])
    const verified = ['order:* (kv)', 'orders (db)', 'payments (db)', 'revisions (db)', 'search_index (db)']
    assert.deepEqual(safe.journal.keyTables!.verified.toSorted(), verified)

    const unsafe = await drill('unsafe')
    const { status, reason } = resultOf(unsafe.journal, 'writes-arrive')
    assert.deepEqual([status, unsafe.orphans], ['fail', 1])
    assert.match(reason, /^1 acknowledged write is in .*payments \(db\).* but not in .*orders \(db\)/)
  })
