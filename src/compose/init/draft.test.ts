import '#cli/register.ts'
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { builtInRunbooks } from '#plan/runbook/built-in.ts'
import { Ajv } from 'ajv'
import { parse } from 'yaml'
import { loadDefinition } from '../load/definition.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'
import { composeCli } from '#world/docker/compose.ts'
import { topologyFileSchema } from '#cli/topology-file-schema.ts'

const schema = await topologyFileSchema()
const matchesSchema = new Ajv({ strict: false }).compile(JSON.parse(schema))

const pair = (name: string, settings: string): string => `${name}1: { ${settings} }, ${name}2: { ${settings} }`
const files = {
  '.env': 'PW=hunter2',
  'db.env': 'PATRONI_SUPERUSER_USERNAME=boss\nPATRONI_SUPERUSER_PASSWORD=hunter2',
  'password.txt': 'hunter2\n',
  'sentinel.conf': '# port 1\nport 5000\nsentinel monitor shop db1 7000 2',
}
const trusting = 'command: pg_autoctl create postgres --auth trust, environment: { PGUSER: me, PGDATABASE: shop }'
const postgres = 'image: postgres, environment: [POSTGRES_PASSWORD=hunter2]'
const redisWith = (name: string, password: string): string =>
  `${name}: { command: [sh, -c, 'redis-server --requirepass $$REDIS_PASSWORD'], environment: [REDIS_PASSWORD=${password}] }`
const socket = 'volumes: [/var/run/docker.sock:/s]'
const app = (check: string, database = 'db'): string =>
  `web: { image: 'shop:postgres', depends_on: [${database}], environment: [PORT=81], healthcheck: { test: '${check}' } }`
const web = app('curl -f http://localhost:$$PORT/up || exit 1')

async function init(context: TestContext, services: string) {
  const compose = `services: { ${services} }\nsecrets: { pw: { file: password.txt }, env: { environment: PW } }`
  const folder = writeProject(context, { ...files, 'docker-compose.yml': compose })
  return { topology: join(folder, 'firedrill.yaml'), ...(await firedrillInProcess('init', folder)) }
}

/** Each pattern is matched against the topology's text, followed by the clients' settings. */
const mongoShard = 'image: mongo, command: mongod --shardsvr'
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
  [
    "Kafka's internal listener",
    pair('kafka', 'environment: ["KAFKA_ADVERTISED_LISTENERS=A://localhost:9092,B://kafka:19092"]'),
    /kafka:\/\/kafka1:19092,kafka2:19092/,
  ],
  ['a client of etcd', `${pair('etcd', '')}, test: { image: etcd-client }`, /members: \[etcd1, etcd2\]/],
  ['a common prefix', `${pair('pg-node', trusting)}, pg-etcd: {}`, /members: \[pg-node1, pg-node2\]/],
  ['an app with a cache', `${web}, db: { ${postgres} }, cache: { image: redis }`, /^  db: { url: 'postgres:/m],
  [
    'stores with and without a driver, but not their clients and tools',
    `${web}, db: { ${postgres} }, cache: { image: redis }, files: { image: minio/minio }, mc: { image: minio/mc },
     kafka: {}, kafka-consumer: { depends_on: [kafka], environment: ['BROKER=kafka:29092'] }, memcached-exporter: {},
     mq: { image: 'rabbitmq:4' }, sessions: { command: redis-server --requirepass hunter22 }`,
    /^dependencies:\n  db: .*\n  cache: { url: redis:..cache, optional: false }\n  files: { port: 9000.*\n  kafka: { port: 29092.*\n  mq: { port: 5672.*\n  sessions: { port: 6379.*\n\n/m,
  ],
  [
    'an app with MariaDB',
    `${web}, db: { image: mariadb, environment: [MYSQL_ROOT_PASSWORD=hunter2, MARIADB_DATABASE=shop] }`,
    /^  db: { url: 'mysql:.*root:hunter2@db:3306.shop/ms,
  ],
  ['Galera', pair('db', 'image: mariadb-galera, environment: [MARIADB_ROOT_PASSWORD=$PW]'), /^primary: none/m],
  ['an empty password', pair('db', 'image: mysql, environment: [MYSQL_ALLOW_EMPTY_PASSWORD=Y]'), /root@db1,db2/],
  ['an app with Redis', `${web}, db: { image: redis }`, /^  db: { url: redis:\/\/db,/m],
  [
    'two servers whose passwords have the same name',
    `${web}, db: { ${postgres} }, ${redisWith('queue', 'first-secret')}, ${redisWith('cache', 'second-secret')}`,
    /^(?=.*:first-secret@queue)(?=.*:second-secret@cache)/s,
  ],
  [
    'a password that a shell reads from a secret',
    `${web}, db: { image: redis, secrets: [pw], environment: [AUTH_FILE=/run/secrets/pw],
       command: [sh, -c, 'docker-entrypoint.sh --requirepass "$$(cat $$AUTH_FILE)"'] }`,
    /:hunter2@db/,
  ],
  [
    "Supabase's superuser, but not its HTTP service",
    `${web}, db: { image: 'supabase/postgres:17', environment: [POSTGRES_PASSWORD=hunter2] },
     meta: { image: supabase/postgres-meta, depends_on: [db] }`,
    /^(?!.*meta:).*supabase_admin:hunter2@db/s,
  ],
  [
    'a password file',
    `${web}, db: { image: postgres, secrets: [pw], environment: [POSTGRES_PASSWORD_FILE=/run/secrets/pw] }`,
    /postgres:hunter2@db/,
  ],
  [
    'a user named like the password',
    `${web}, db: { image: postgres, environment: [POSTGRES_USER=hunter2, POSTGRES_PASSWORD=hunter2] }`,
    /hunter2:hunter2@db/,
  ],
  [
    'sharded MongoDB, whose members are not read directly',
    `${pair('a', mongoShard)}, ${pair('b', mongoShard)}, router: { command: mongos --configdb x, ports: [27017] }`,
    /^members: \[a1, a2, b1, b2\].*mongodb:..router.*^primary: none.*"replicas":\[\]/ms,
  ],
  [
    'a secret from a variable',
    `${web}, db: { image: postgres, secrets: [env], environment: [POSTGRES_PASSWORD_FILE=/run/secrets/env] }`,
    /postgres:hunter2@db/,
  ],
  [
    'a test runner, a proxy that reads Docker, and a worker with its socket',
    `${web}, db: { ${postgres} }, e2e: { ipc: host, depends_on: [web] }, edge: { image: traefik, ${socket} },
     worker: { ${socket}, environment: ['BROWSER=ws://playwright'] }, playwright: {}`,
    /^omit: \[e2e, edge, .var.run.docker.sock\]/m,
  ],
  [
    "a job that prepares a server's files, unlike a server that prepares its own",
    `${web}, db: { ${postgres}, command: 'sh -c "chown 1 /d; A=1 postgres"' },
     db-owner: { image: postgres, entrypoint: [sh, -ec, "if [ -d /d ]; then\\n# why\\nchown 1 /d && echo done; fi"] }`,
    /^  db: { url: 'postgres.*^jobs: \[db-owner\]/ms,
  ],
  [
    'two independent clusters',
    ['a', 'b']
      .map((name) => pair(name, `image: patroni, env_file: db.env, environment: [PATRONI_SCOPE=${name}]`))
      .join(),
    /To measure b1, b2.*^members: \[a1, a2\].*@a1,a2\//ms,
  ],
  [
    'servers from local builds, but not an app with their variables',
    `${pair('pgnode', 'build: ., env_file: db.env')}, shop: { build: ., env_file: db.env }`,
    /^members: \[pgnode1, pgnode2\]/m,
  ],
  [
    'a listener for tools on the host',
    pair('kafka', 'environment: ["KAFKA_ADVERTISED_LISTENERS=A://kafka:9092,B://host.docker.internal:1"]'),
    /Warning: host.docker.internal is unreachable/,
  ],
  [
    'a proxy, a job and a weak quorum',
    `${pair('db', postgres)}, etcd: {}, haproxy: { ports: ['1:5000', 7000] }, db-init: {}`,
    /quorum of etcd.*only load balancer.*@haproxy:5000.*jobs: \[db-init\]/s,
  ],
]
for (const [name, services, expected] of cases)
  test(`init recognizes ${name}, and its project is valid`, async (context) => {
    const { topology } = await init(context, services)
    const text = readFileSync(topology, 'utf8')
    assert.match(text + JSON.stringify((await loadDefinition(topology, {})).clients), expected)
    assert.doesNotMatch(text, /hunter2/)
    assert.ok(matchesSchema(parse(text)), JSON.stringify(matchesSchema.errors))
    const { exitCode, stdout, stderr } = await firedrillInProcess('validate', '--topology', topology)
    assert.equal(exitCode, 0, stderr)
    assert.match(stdout + stderr, text.includes('\ndrills:') ? /drills.* in .*firedrill.yaml is valid/ : /is valid/)
  })

for (const [server, user, variable] of [
  ['image: mysql, environment: [MYSQL_RANDOM_ROOT_PASSWORD=1]', 'root', 'MYSQL_ROOT_PASSWORD'],
  [
    'image: mariadb, environment: [MARIADB_RANDOM_ROOT_PASSWORD=yes, MARIADB_ROOT_PASSWORD=unused]',
    'root',
    'MARIADB_ROOT_PASSWORD',
  ],
  ['image: mysql/mysql-server, environment: [MYSQL_USER=me]', 'root', 'MYSQL_ROOT_PASSWORD'],
  ['image: bitnami/postgresql, environment: [POSTGRES_USER=me]', 'postgres', 'POSTGRESQL_POSTGRES_PASSWORD'],
  [
    'image: postgresql-16, environment: [POSTGRESQL_USER=me, POSTGRESQL_ADMIN_PASSWORD=$PW]',
    'postgres',
    'POSTGRESQL_ADMIN_PASSWORD',
  ],
] as const)
  test(`the administrator gets a stable, secret password with ${server}`, async (context) => {
    const { topology } = await init(context, `${web}, db: { ${server} }`)
    const { outline, settings, secrets } = await loadDefinition(topology, {})
    const { environment } = outline.project.services['db']!
    const password = environment[variable]!
    assert.match(JSON.stringify(settings.dependencies), new RegExp(`//${user}:${password}@db`))
    assert.doesNotMatch(JSON.stringify(environment), /RANDOM_ROOT_PASSWORD":"\w/)
    assert.ok(secrets.includes(password) && !secrets.includes('%'))
    assert.ok(!readFileSync(topology, 'utf8').includes(password))
    assert.deepEqual((await loadDefinition(topology, {})).outline.project, outline.project)
  })

test('init names the second compose file that has the database', async (context) => {
  const folder = writeProject(context, {
    'docker-compose.yml': 'services: { web: { image: shop } }',
    'compose.metrics.yml': 'services:\n  metrics:\n    image: postgres-exporter',
    'compose.stores.yml': 'services:\n  db:\n    image: postgres:17',
  })
  assert.match((await firedrillInProcess('init', folder)).stderr, /init --from \S+ --from \S+compose.stores.yml/)
})

test('a variable in an unused branch is not missing, although Compose 2 warns about it', async (context) => {
  const config = composeCli.config.bind(composeCli)
  const stderr = ['A', 'B', 'C'].map((name) => `The "${name}" variable is not set.`).join('\n')
  context.mock.method(composeCli, 'config', async (...inputs: Parameters<typeof config>) => ({
    ...(await config(...inputs)),
    stderr,
  }))
  const { stdout } = await init(context, 'web: {}, db: { image: redis, user: "${A:+x${A}} ${PW:-${B}} ${PW:+${C}}" }')
  assert.match(stdout, /values of C\?/)
})

test('an app gets no region, workload or runbook, and its schema by a relative path', async (context) => {
  const { topology } = await init(context, `${web}, db: { ${postgres} }`)
  const text = readFileSync(topology, 'utf8')
  const [, schemaPath = ''] = /^# yaml-language-server: \$schema=(\.\/.+)/.exec(text) ?? []
  assert.equal(readFileSync(join(topology, '..', schemaPath), 'utf8'), schema)
  assert.doesNotMatch(text, /regions|local|workload/)
  // The hint follows the app's default drill, which a feature supplies.
  assert.equal(/^# "firedrill run region-loss"/m.test(text), builtInRunbooks().has('database-failover'))
  assert.equal(existsSync(join(topology, '../gamedays')), false)
})

const driver = ['workload.command', 'primary']
const openCases: readonly (readonly [string, string, readonly string[], RegExp])[] = [
  [
    'a MySQL replica without a password',
    'source: { image: mysql }, replica: { image: mysql, command: --read-only }',
    ['workload'],
    /mysql:..root:..DB_PASSWORD.@replica,source/,
  ],
  [
    'keepers',
    `${pair('s', 'image: clickhouse/clickhouse-server')}, ${pair('k', 'image: clickhouse/clickhouse-keeper')}`,
    driver,
    /^members: \[s1, s2\]/m,
  ],
  [
    'an arbiter and a router',
    `${pair('mongo', '')}, mongo-arbiter: {}, mongo3: { command: mongos --port 1 }`,
    ['members', 'workload'],
    /example: \[mongo1, mongo2\].*mongodb:..mongo3/ms,
  ],
  [
    'Redis Cluster',
    pair('redis', 'image: bitnami/redis-cluster'),
    ['workload.command'],
    /no built-in driver.*^primary: none/ms,
  ],
  ['shards', `${pair('shard-a', postgres)}, ${pair('shard-b', postgres)}`, ['members'], /other shards/],
  ['a quorum without a driver', pair('s', 'image: minio/minio'), ['members', ...driver], /quorum of s1, s2/],
  [
    'a privilege and a login at once',
    `${web}, db: { image: mysql, privileged: true }`,
    ['allow', 'dependencies.db.url'],
    /db: .privileged/,
  ],
  ['an unknown cluster', pair('node', 'image: x'), ['members', ...driver], /node1, node2/],
  [
    "workers with the servers' image",
    `${pair('n', 'image: nats')}, ${pair('w', 'image: nats, command: work')}`,
    ['members', ...driver],
    /clients/,
  ],
  [
    'a literal password',
    `${web}, db: { image: mysql, command: '--password hunter22' }`,
    ['dependencies.db.url'],
    /DB_PASSWORD/,
  ],
  ['an unknown database', `${web}, db: { image: custom }`, ['dependencies.db.port'], /which port/],
  [
    'an app in front of a Redis Cluster',
    `${app('curl localhost', 'db1')}, ${pair('db', 'command: redis-server --cluster-enabled yes')}`,
    ['workload.check.get'],
    /^primary: none/m,
  ],
  [
    'an app in front of Galera',
    `${app('curl localhost', 'db1')}, ${pair('db', 'image: mariadb-galera')}`,
    ['workload.check.get'],
    /^primary: none/m,
  ],
  [
    'an app in front of a cluster',
    `${app('curl localhost', 'db1')}, ${pair('db', 'image: patroni')}`,
    ['workload.check.get', 'primary'],
    /example: http:..web/,
  ],
]
for (const [name, services, keys, expected] of openCases)
  test(`init asks about ${name}, and validate quotes the questions`, async (context) => {
    const { topology } = await init(context, services)
    const text = readFileSync(topology, 'utf8')
    assert.match(text, expected)
    assert.doesNotMatch(text, /hunter2/)
    const { exitCode, stderr } = await firedrillInProcess('validate', '--topology', topology)
    assert.deepEqual([exitCode, stderr.match(/\S+(?=: replace TODO.*\?)/g)], [3, keys])
  })

test('the suggested answers are valid, and name the driver that init wrote', async (context) => {
  const { topology } = await init(context, pair('cassandra', ''))
  const answered = readFileSync(topology, 'utf8').replaceAll(/# For example: (.*)(\n.*)TODO/g, '$2$1')
  writeFileSync(topology, answered.replaceAll(':PORT', ':80'))
  assert.equal((await loadDefinition(topology, {})).topology.driver, 'command')
})

test('init prepares a map if nothing can fail over', async (context) => {
  const { stdout } = await init(context, 'lb: { image: nginx }, app: { image: shop, deploy: { replicas: 2 } }')
  assert.match(stdout, /next: \S+ map/)
})

const caller = (...variables: string[]): string =>
  `web: { image: shop, ports: [80], environment: ${JSON.stringify(variables)} }`
for (const [name, services, expected] of [
  ['only MongoDB', `${web}, db: { image: mongo }`, 'db 27017'],
  ['only a broker', `${caller('MQ=amqp://mq')}, mq: { image: rabbitmq }`, 'mq 5672'],
  ['only another service', `${caller('PRICING=pricing:50051')}, pricing: { build: . }`, 'pricing 50051 app'],
  [
    'MongoDB, whose cache is not its database',
    `${caller()}, cache: { image: redis }, mongo: {}`,
    'mongo 27017, cache 6379',
  ],
  [
    'a replica that nothing promotes',
    `${caller('A=db', 'B=replica')}, db: { ${postgres} }, replica: { image: postgres, depends_on: [db] }`,
    'db 5432 primary, replica 5432 of db',
  ],
  [
    'numbered servers that nothing promotes',
    `${caller('A=r1', 'B=r2')}, r1: { image: redis }, r2: { command: redis-server --replicaof r1 6379 }`,
    'r1 6379, r2 6379 of r1',
  ],
  ['two databases', `${caller('A=db', 'B=auth')}, db: { ${postgres} }, auth: { ${postgres} }`, 'auth 5432, db 5432'],
  ['a database that it does not use', `${web}, db: { ${postgres} }, test: { ${postgres} }`, 'db 5432 primary'],
  ['two memcached servers', `${caller()}, ${pair('cache', 'image: memcached')}`, 'cache1 11211, cache2 11211'],
  [
    'mail servers',
    `${caller('SMTP_HOST=out', 'SMTP_PORT=587')}, out: { image: relay }, mail: { image: axllent/mailpit }`,
    'mail 1025, out 587',
  ],
  [
    'a backend that knows its frontend',
    `web: { image: front, ports: [80], depends_on: [api], environment: ['API=http://api/v1'] },
     api: { build: ., ports: [80], environment: ['ORIGIN=http://web:3000'] }`,
    'api 80 app',
  ],
  [
    'a worker that knows its address',
    `${caller()}, worker: { image: shop, environment: ['SITE=http://web:80'] }, db: { image: redis }`,
    'db 6379 primary',
  ],
  [
    'an image that is named after its broker',
    `web: { image: acme/nats, command: node app.js, ports: [80], environment: ['URL=nats://bus'] }, bus: { image: nats }`,
    'bus 4222',
  ],
  [
    'services that are named after their stores',
    `redis-api: { image: acme/mongo-demo, ports: [80], environment: ['A=rabbit', 'B=api-redis'] },
     rabbit-consumer: { build: ., environment: ['A=rabbit'] }, rabbit: {}, api-redis: {}`,
    'api-redis 6379, rabbit 5672',
  ],
] as const)
  test(`init lists the dependencies of an app with ${name}`, async (context) => {
    const { dependencies, apps } = (await loadDefinition((await init(context, services)).topology, {})).topology
    const described = dependencies!.map(({ service, port, isPrimary, replicaOf }) =>
      [service, port, isPrimary && 'primary', replicaOf && `of ${replicaOf}`, apps!.includes(service) && 'app']
        .filter(Boolean)
        .join(' '),
    )
    assert.equal(described.join(', '), expected)
  })

for (const [services, expected] of [
  ['web: { image: postgrest/postgrest }', /found no database.*COMPOSE_PROFILES/],
  ['db: { image: mongo }', /neither an app nor a replica of db/],
] as const)
  test(`init writes nothing and reports ${expected.source}`, async (context) => {
    const { topology, exitCode, stderr } = await init(context, services)
    assert.match(stderr, expected)
    assert.deepEqual([exitCode, existsSync(topology)], [3, false])
  })
