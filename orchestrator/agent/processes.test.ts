// An agent must kill only its own Postgres processes, never those of another data set.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dataSetsOf } from '#services/shared/reference/data-set.ts'
import { a, b } from '#test/fixtures/layouts.ts'
import { clusterOf } from './paths.ts'
import { belongsToCluster } from './processes.ts'

const [orders, stock] = dataSetsOf({ home: a, 'more-data-sets': { stock: b } }).map((dataSet) => clusterOf(b, dataSet))
assert.ok(orders !== undefined && stock !== undefined)

for (const [own, other] of [
  [orders, stock],
  [stock, orders],
] as const)
  void test(`command lines of cluster ${own.name} match it and not ${other.name}`, () => {
    for (const line of [
      `/usr/lib/postgresql/17/bin/postgres\0--config-file=${own.config}\0`,
      `postgres: ${own.name}: startup recovering 000000010000000000000001`,
      `postgres: ${own.name}: agent firedrill [local] idle`,
      `/usr/lib/postgresql/17/bin/pg_rewind\0--target-pgdata=${own.data}\0--source-server=host=postgres.a`,
      `/usr/lib/postgresql/17/bin/pg_basebackup\0--pgdata=${own.dataNext}\0`,
      `/usr/lib/postgresql/17/bin/postgres\0--single\0-F\0-D\0${own.data}\0template1`,
    ]) {
      assert.equal(belongsToCluster(line, own), true, line)
      assert.equal(belongsToCluster(line, other), false, line)
    }
  })
