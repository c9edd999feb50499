// Compares the loss that a drill reports with the rows that the MariaDB servers have.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { journal as journalShape } from '#test/fixtures/journal-schema.ts'
import { operation } from '#schema/load/operation.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { docker } from '#test/rigs/take-world.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { checkout } from '#world/host/checkout.ts'

const entry = 'examples/pitfalls/mariadb-asynchronous'

for (const variant of ['broken', 'fixed'])
  void test(`the ${variant} variant reports exactly the acknowledged writes that the survivors lack`, async (context) => {
    const name = testWorldName(variant)
    context.after(() => firedrill('down', '--world', name))
    const options = ['--topology', `${entry}/${variant}.yaml`, '--world', name, '--no-dashboard', '--json']
    const { stdout, stderr } = await firedrill('run', `${entry}/mariadb-asynchronous.yaml`, ...options)
    assert.notEqual(stdout, '', stderr)
    const journal = journalShape.parse(JSON.parse(stdout))
    const lost = journal.lost['database']?.map(({ id }) => id) ?? []
    const acknowledged = readFileSync(join(checkout, 'drills', journal.drill, 'ops.ndjson'), 'utf8')
      .trim()
      .split('\n')
      .map((line) => operation.parse(JSON.parse(line)))
      .filter(({ kind, outcome }) => kind === 'write' && outcome === 'ok')
      .map(({ key }) => key)
    context.diagnostic(`${lost.length} of ${acknowledged.length} lost`)
    assert.equal(lost.length > 0, variant === 'broken')

    await using world = await openWorldOn(docker, name)
    for (const index of [1, 2]) {
      const server = { site: world.topology.regions[index]!, service: `mariadb${index + 1}` }
      const rows = await world.exec(server, ['mariadb', '-uroot', '-Ne', 'SELECT `key` FROM shop.firedrill_set'])
      const stored = new Set(rows.stdout.split('\n'))
      assert.deepEqual(new Set(acknowledged).difference(stored), new Set(lost), rows.stderr)
    }
  })
