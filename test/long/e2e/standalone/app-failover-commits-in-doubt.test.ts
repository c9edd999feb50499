// Compares the commits in doubt and the loss of volatile state with the data in each kind of server.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { journal as journalShape } from '../../../fixtures/journal-schema.ts'
import { writeProject } from '../../../fixtures/compose-project.ts'
import { products } from '../../../fixtures/managed-databases.ts'
import { firedrill } from '../../../rigs/firedrill.ts'
import { docker } from '../../../rigs/take-world.ts'
import { testWorldName } from '../../../rigs/world-name.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { checkout } from '#world/host/checkout.ts'

const queries = {
  postgres: { charges: ['SELECT name FROM charges'], volatile: ['SELECT count(*) FROM "Cache"'] },
  mysql: { charges: ['SELECT name FROM charges'], volatile: ['SELECT count(*) FROM cache'] },
  redis: { charges: ['LRANGE', 'charges', '0', '-1'], volatile: ['SCRIPT', 'EXISTS', hash('sha1', 'return')] },
}
const runbook = `title: Reset
load: { rate: 20/s, reads: 0.2, sample: 100 }
method:
  - fault: { id: failover, kind: database-failover, mode: reset, downtime: 2s }
  - { hold: 12s, until: recovered }`

for (const name of ['postgres', 'mysql', 'redis'] as const)
  for (const style of ['autocommit', 'transaction'])
    void test(`${name}, ${style}: each commit in doubt is stored, and the volatile state is gone`, async (context) => {
      const { url, service, shell } = products[name]
      const worldName = testWorldName('in-doubt')
      context.after(() => firedrill('down', '--world', worldName))
      const app = {
        image: 'firedrill-runtime',
        command: ['node', 'app.cjs', url, style],
        volumes: ['./app.cjs:/firedrill/app.cjs:ro'],
      }
      const workload = { write: { put: 'http://app:8080/{key}' }, read: { get: 'http://app:8080/{key}' } }
      const folder = writeProject(context, {
        'app.cjs': readFileSync(join(checkout, 'test/fixtures/retrying-app.cjs'), 'utf8'),
        'docker-compose.yml': JSON.stringify({ services: { app, db: service } }),
        'topology.yaml': JSON.stringify({ compose: 'docker-compose.yml', dependencies: { db: { url } }, workload }),
        'reset.yaml': runbook,
      })
      const options = ['--topology', join(folder, 'topology.yaml'), '--world', worldName, '--no-dashboard', '--json']
      const { stdout, stderr } = await firedrill('run', join(folder, 'reset.yaml'), ...options)
      assert.notEqual(stdout, '', stderr)
      const { commitsInDoubt = 0, commitGateError, transactionsCut } = journalShape.parse(JSON.parse(stdout)).faults[0]!
      assert.ok(commitsInDoubt > 0, commitGateError)
      assert.equal(transactionsCut, name === 'redis' ? undefined : Number(style === 'transaction'))

      await using world = await openWorldOn(docker, worldName)
      const query = async (argv: readonly string[]) =>
        (await world.exec({ site: world.topology.home, service: 'db' }, [...shell, ...argv])).stdout.trim().split('\n')
      const charges = await query(queries[name].charges)
      const duplicates = charges.length - new Set(charges).size
      context.diagnostic(`${commitsInDoubt} in doubt, ${duplicates} stored twice`)
      // The cut itself may interrupt a further commit.
      assert.ok(duplicates >= commitsInDoubt)
      assert.deepEqual(await query(queries[name].volatile), ['0'])
    })
