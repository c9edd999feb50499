import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { loadDefinition } from './definition.ts'
import { guessTopology } from './guess-topology.ts'
import { readOutline, readVariables } from './outline.ts'

const pair = (name: string, settings: string): string => `${name}1: { ${settings} }, ${name}2: { ${settings} }`
const files = {
  '.env': 'PW=hunter2',
  'db.env': 'PATRONI_SUPERUSER_USERNAME=boss\nPATRONI_SUPERUSER_PASSWORD=hunter2',
  'sentinel.conf': '# port 1\nport 5000\nsentinel monitor shop db1 7000 2',
}
const trusting = 'command: pg_autoctl create postgres --auth trust, environment: { PGUSER: me, PGDATABASE: shop }'

/** Each pattern is matched against the topology's text, followed by the clients' settings. */
const cases: readonly (readonly [string, string, RegExp])[] = [
  ['a login in an env_file', pair('db', 'image: patroni, env_file: db.env'), /boss:hunter2@db1,db2/],
  ['a default password', pair('pg', 'environment: ["POSTGRES_PASSWORD=${X:-hunter2}"]'), /postgres:hunter2@/],
  ['a variable without braces', pair('pg', 'environment: [POSTGRES_PASSWORD=$PW]'), /postgres:hunter2@/],
  [
    "Bitnami's login",
    pair(
      'pg',
      'environment: [POSTGRESQL_POSTGRES_PASSWORD=x, POSTGRESQL_USERNAME=me, POSTGRESQL_PASSWORD=hunter2, POSTGRESQL_DATABASE=shop]',
    ),
    /me:hunter2@pg1,pg2\/shop/,
  ],
  [
    "Spilo's superuser",
    pair('spilo', 'environment: [PGPASSWORD_STANDBY=x, PGPASSWORD_SUPERUSER=hunter2]'),
    /postgres:hunter2@/,
  ],
  [
    "pg_auto_failover's monitor and login",
    `${pair('db', trusting)}, monitor: { command: pg_autoctl create monitor }`,
    /\[db1, monitor\].*\/me@db1,db2\/shop/s,
  ],
  [
    "Sentinel's ports and master name",
    `${pair('db', 'command: redis-server --port 7000 --requirepass $PW')}, ${pair('sentinel', 'volumes: [".:/c"]')}`,
    /:hunter2@sentinel1:5000,sentinel2:5000\/shop.*@db1:7000/,
  ],
  ['a client of etcd', `${pair('etcd', '')}, test: { image: etcd-client }`, /members: \[etcd1, etcd2\]/],
  ['a common prefix', `${pair('pg-node', trusting)}, pg-etcd: {}`, /members: \[pg-node1, pg-node2\]/],
  ["MongoDB's primary", pair('mongo', ''), /^primary: .*exec.*mongosh/m],
  ['CockroachDB', pair('db', 'image: cockroachdb/cockroach'), /no built-in driver/],
  ['Redis Cluster', pair('redis', 'image: bitnami/redis-cluster'), /no built-in driver/],
]
for (const [name, services, expected] of cases)
  test(`init recognizes ${name}, and its topology is valid`, async (context) => {
    const folder = writeProject(context, {
      ...files,
      'driver.py': '',
      'docker-compose.yml': `services: { ${services} }`,
    })
    const [compose, topology] = [join(folder, 'docker-compose.yml'), join(folder, 'topology.yaml')]
    const { text } = guessTopology(await readOutline([compose], readVariables(compose, {})), compose)
    writeFileSync(topology, text)
    assert.match(text + JSON.stringify((await loadDefinition(topology, {})).clients), expected)
    assert.doesNotMatch(text, /hunter2/)
  })
