import '#cli/register.ts'
import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import type { RunbookInvalid } from '#plan/files/problems.ts'
import { loadRunbooks } from '#plan/runbook/validate.ts'
import { parseDatabaseUrl } from '#databases/url.ts'
import { threeDatabases, threeRegions, writeProject } from '#test/fixtures/compose-project.ts'
import { checkout } from '#world/host/checkout.ts'
import { findSecrets } from '#util/secrets.ts'
import { stackFactsOf } from '#evidence/stack-facts.ts'
import { draftTopology } from '../init/draft.ts'
import { loadDefinition } from './definition.ts'
import { readOutline } from './outline.ts'
import { composeStack } from '../stack.ts'
import { membersOf } from '../topology.ts'

const topology = (from: string | RegExp, to: string) => ({ 'topology.yaml': threeRegions.replace(from, to) })
const compose = (more: string) => ({ 'docker-compose.yml': `${threeDatabases}${more}\n` })
const url = /postgres:.*/
const steered = (host: string, more: string) =>
  topology(
    url,
    `{ write: { put: "${host}/{key}" }, read: { get: "${host}/{key}" } }\nprimary: none\n${more}\nmembers: [db1]`,
  )
const [local, area] = ['http://{local:db1,db2}', 'areas: { far: east }']

const refusals: readonly (readonly [string, Record<string, string>, RegExp])[] = [
  ['steering to one region', steered('http://db1', 'steering: dns'), /topology.yaml:8:.*at least two regions/],
  ['steering of TLS', steered('https://{local:db1,db2}', 'steering: dns'), /topology.yaml:8:.*http:\/\/ host/],
  ['steering without a remote area', steered(local, 'steering: dns'), /topology.yaml:8:.*areas: /],
  ['steering without a health URL', steered(local, `steering: dns\n${area}`), /topology.yaml:8:.*health check/],
  [
    'a read.value that verify would bypass',
    topology(
      url,
      '{ write: { put: "http://db1/{key}" }, read: { get: "http://db1/{key}", value: /v }, verify: { url: "redis://db1,db2", query: KEYS } }',
    ),
    /topology.yaml:6:.*would not be checked/,
  ],
  [
    'a setup request to another host',
    topology(/$/, 'setup: [{ post: "http://example.com/" }]'),
    /topology.yaml:7:.*"example.com" is not a service/,
  ],
  [
    'a setup request with a later capture',
    topology(/$/, 'setup: [{ get: "http://db1/{a}" }, { get: "http://db1/", capture: { a: /a } }]'),
    /topology.yaml:7:.*\{a\} is not defined/,
  ],
  [
    'a page with a variable',
    topology(url, '{ write: { put: "http://db1/{key}" }, pages: ["/${TOKEN}"] }'),
    /topology.yaml:6:.*a path without variables/,
  ],
  ['an unknown dormant service', topology(/$/, 'dormant: [db4]'), /topology.yaml:7:.*not a service in a region/],
  ['only dormant members', topology(/$/, 'dormant: [db1, db2, db3]'), /topology.yaml:7:.*every database member/],
  ['a dormant local host', steered(local, 'dormant: [db2]'), /topology.yaml:6:.*has a dormant service/],
  [
    'a dependency on a dormant service',
    { ...compose('    depends_on: [db2]'), ...topology(/$/, 'dormant: [db2]') },
    /topology.yaml:7:.*db3 depends on db2/,
  ],
  [
    'a managed cluster',
    topology(/$/, "dependencies: { db1: { url: 'postgres://db1,db2/app' } }"),
    /topology.yaml:7:.*one container/,
  ],
  [
    'a managed proxy',
    { ...compose('    image: pgbouncer'), ...topology(/$/, 'dependencies: { db3: { url: postgres://db3/app } }') },
    /topology.yaml:7:.*db3 is a proxy/,
  ],
  [
    'a real database',
    topology(/$/, 'dependencies: { db1: { url: redis://:hunter2@example.com } }'),
    /topology.yaml:7:.*not a service/,
  ],
  ['an unknown key', topology(/$/, 'database: redis://:hunter2@db1'), /topology.yaml:7:.*database/],
  ['an unplaced service', compose('  cache: { image: redis }'), /topology.yaml:3:.*not placed: cache/],
  ['a service placed twice', topology('[db3]', '[db3, db1]'), /topology.yaml:5:16: .*already placed in regions.east/],
  ['a cluster without regions', topology(/regions:\n( .*\n)+/, ''), /regions: a cluster needs this key/],
  ['an unknown service', topology('[db3]', '[db33]'), /topology.yaml:5:11: .*did you mean/],
  ['host networking', compose('    network_mode: host'), /compose.yml:7:5: .*allow: \{ db3: \[host-network\]/],
  ['a privileged container', compose('    privileged: true'), /compose.yml:7:5: .*allow: \{ db3: \[privileged\]/],
  [
    'an inherited privilege',
    {
      ...compose('    extends: { file: base.yml, service: root }'),
      'base.yml': 'services: { root: { privileged: true } }',
    },
    /compose.yml:5:3: .*privileged/,
  ],
  ['the Docker socket', compose('    volumes: [/var/run/docker.sock:/s:ro]'), /compose.yml:7:5: .*docker-socket/],
  ...['environment: ["L=A://db3:1,B://host.docker.internal:2"]', 'command: ping host.docker.internal'].map(
    (setting) =>
      [
        `a way to the host in ${setting}`,
        { ...compose(`    ${setting}`), ...topology(/$/, 'allow: { db3: [internet] }') },
        /external-hosts: \["host.docker.internal"\]/,
      ] as const,
  ),
  ['an unknown omission', topology(/$/, 'omit: [db33]'), /topology.yaml:7:.*did you mean/],
  [
    'an omitted dependency',
    { ...compose('    links: [db2:x]'), ...topology(/$/, 'omit: [db2]') },
    /db3 depends on db2/,
  ],
  ['a URL with a server that is no member', topology(/$/, 'members: [db1, db2]'), /topology.yaml:6:.*names db3/],
  ['a device', compose('    devices: [/dev/sdb]'), /compose.yml:7:5: .*allow: \{ db3: \[privileged\]/],
  ['the API socket', compose('    use_api_socket: true'), /compose.yml:7:5: .*docker-socket/],
  ['invalid YAML', compose('    environment: { PASSWORD: @hunter2 }'), /compose.yml:7:/],
  [
    'a variable on which the services disagree',
    { ...compose('    environment: [PW=a]\n  other: { environment: [PW=b] }'), ...topology('hunter2', '${PW}') },
    /PW is not set/,
  ],
  ['circular inheritance', compose('    extends: db3'), /circular/],
  ['a missing compose file', topology('docker-compose', 'absent'), /topology.yaml:1:10: .*does not exist/],
  ['a missing variable', topology('hunter2', '${ABSENT}'), /topology.yaml:6:11: .*ABSENT is not set/],
  ['a host outside the stack', topology('db3/', 'db.example.com/'), /topology.yaml:6:11: .*not a service/],
  ['an unsupported URL', topology('postgres:', 'oracle:'), /topology.yaml:6:11: .*driver command/],
  [
    'a missing driver',
    topology(url, '{ image: x, command: [python3, /workload/absent.py] }'),
    /yaml:6:.*absent.py does not exist/,
  ],
  [
    'a missing driver in a script',
    topology(url, '{ image: x, command: [sh, -c, "exec /workload/absent db1"] }'),
    /absent does not exist/,
  ],
  ['a misspelled {local:}', topology(url, '{ image: x, command: [run, "{locl:db1,db2}"] }'), /write \{local:db1,db2\}/],
  [
    'a command that is not a list',
    topology(url, '{ image: x, command: "postgres://app:hunter2@db1" }'),
    /topology.yaml:6:.*a list/,
  ],
  [
    'a command without a role probe',
    topology(url, '{ image: x, command: [x] }'),
    /topology.yaml:6:11: .*primary: none/,
  ],
  [
    'a write without the key',
    topology(url, '{ write: { post: "http://db1" }, read: { get: "http://db1" } }'),
    /contains \{key\}/,
  ],
  ['a sidecar in another region', compose('    network_mode: service:db1'), /topology.yaml:5:.*together/],
]
for (const [name, files, message] of refusals)
  test(`refuses ${name} with one error that has no password`, async (context) => {
    await assert.rejects(
      loadDefinition(join(writeProject(context, files), 'topology.yaml'), {}),
      (error: RunbookInvalid) => {
        assert.match(error.message, message)
        assert.doesNotMatch(error.message, /hunter2/)
        return error.problems.length === 1
      },
    )
  })

test('encodes a password from .env in the URL and keeps it out of the topology', async (context) => {
  const folder = writeProject(context, { ...topology('hunter2', '${DB}'), '.env': 'DB=p@ss/word' })
  const { topology: stored, clients, secrets } = await loadDefinition(join(folder, 'topology.yaml'), {})
  assert.deepEqual(Object.values(clients)[0]?.driver, {
    kind: 'url',
    url: 'postgres://app:p%40ss%2Fword@db1,db2,db3/app',
  })
  assert.deepEqual(secrets, ['p%40ss%2Fword', 'p@ss/word'])
  assert.doesNotMatch(JSON.stringify(stored), /word/)
})

test('gives each client its local host, and finds the members behind load balancers', async (context) => {
  const folder = writeProject(context, {
    ...compose('  lb: { image: haproxy, deploy: { replicas: 2 } }\n  debug: { image: x, profiles: [debug] }'),
    'topology.yaml': threeRegions
      .replace('db1]', 'db1, lb-1]')
      .replace('db2]', 'db2, lb-2]')
      .replace(url, 'postgres://{local:lb-1,lb-2}:5000/app'),
  })
  const clients = Object.values((await loadDefinition(join(folder, 'topology.yaml'), {})).clients)
  assert.deepEqual(
    clients.map(({ driver }) => /lb-\d/.exec(JSON.stringify(driver))?.[0]),
    ['lb-1', 'lb-2', 'lb-1'],
  )
  assert.deepEqual(
    clients[1]?.members.map((member) => [member.service, new URL(member.url).host]),
    [['db2', 'db2:5432']],
  )
  assert.deepEqual(
    clients[1]?.replicas.map((replica) => new URL(replica.url).host),
    ['db1:5432', 'db2:5432', 'db3:5432'],
  )
})

test('services that the workload calls in different regions are counterparts', async (context) => {
  const apps = ['east', 'west', 'south'].map((region) => `  app-${region}: { image: app, command: [run, ${region}] }`)
  for (const host of ['{local:app-east,app-west,app-south}', 'app-{region}']) {
    const folder = writeProject(context, {
      ...compose(apps.join('\n')),
      'topology.yaml': threeRegions
        .replaceAll(/(\w+): \[(db\d)\]/g, '$1: [$2, app-$1]')
        .replace(
          url,
          `{ write: { put: "http://${host}/{key}" }, verify: { url: "redis://db1,db2,db3", query: KEYS } }`,
        ),
    })
    const { instances } = (await loadDefinition(join(folder, 'topology.yaml'), {})).topology
    assert.deepEqual(
      instances.flatMap(({ service, counterparts }) => (counterparts ? `${service}: ${counterparts.join(' ')}` : [])),
      ['app-east: app-west app-south', 'app-west: app-east app-south', 'app-south: app-east app-west'],
    )
  }
})

test('the driver determines the workloads and consistency levels', async (context) => {
  const all = 'set,register,counter,or-set,bank'
  for (const [workload, expected] of Object.entries({
    'postgres://db1': [all, ''],
    'etcd://db1': [all, 'linearizable,serializable'],
    '{ image: x, command: [x], workloads: [bank], consistency: [QUORUM, ONE] }': ['set,bank', 'QUORUM,ONE'],
    '{ write: { post: "http://db1/{key}" }, read: { get: "http://db1/{key}" } }': ['set', ''],
  })) {
    const folder = writeProject(context, topology(url, `${workload}\nprimary: none\nmembers: [db1, db2]`))
    const definition = await loadDefinition(join(folder, 'topology.yaml'), {})
    const { workloads, consistencyLevels } = composeStack.describe(definition.topology)
    assert.deepEqual([workloads, consistencyLevels].map(String), expected)
  }
})

test("the etcd example's runbooks are valid", async () => {
  const definition = await loadDefinition(join(checkout, 'examples/etcd/topology.yaml'), {})
  const paths = globSync(join(checkout, 'examples/etcd/runbooks/*.yaml'))
  const { valid, problems } = await loadRunbooks(paths, { set: [], canApprove: false, topology: definition.topology })
  assert.deepEqual([valid.length, problems], [2, []])
})

test('finds passwords in variables, URLs, options and headers', () => {
  const environment = {
    DB_PASSWORD: 'one',
    ALLOW_EMPTY_PASSWORD: 'yes',
    PASSWORD_FILE: '/run/x',
    URL: 'amqp://u:two@mq',
  }
  const found = findSecrets({
    environment,
    command: ['redis-server', '--requirepass', 'three'],
    headers: { authorization: 'Bearer four' },
  })
  assert.deepEqual(found.toSorted(), ['Bearer four', 'four', 'one', 'three', 'two'])
})

test('every example topology is valid, and init guesses the same members', async () => {
  const paths = globSync(join(checkout, 'examples/{patroni,sentinel,etcd,crud}/*.yaml'))
  assert.equal(paths.length, 8)
  for (const path of paths) {
    const { topology: stated, outline, settings } = await loadDefinition(path, {})
    const { text, warnings } = draftTopology(outline, { compose: settings.compose, environment: {} })
    const members = membersOf(stated).map(({ service }) => service)
    assert.deepEqual([/^members: \[(.*)\]/m.exec(text)?.[1], warnings], [members.join(', '), []], path)
  }
})

test('probes a stated member on the port that the URL gives for its alias', async (context) => {
  const folder = writeProject(context, {
    ...compose('    container_name: third'),
    ...topology('db3/app', 'third:5433/app\nmembers: [db1, db2, db3]'),
  })
  assert.match(JSON.stringify((await loadDefinition(join(folder, 'topology.yaml'), {})).clients), /@db3:5433/)
})

test('probes a member at the stated paths for a primary and a standby', async (context) => {
  const primary = "primary: { http: ':8008/primary', standby: ':8008/replica' }"
  const folder = writeProject(context, topology('db3/app', `db3/app\n${primary}`))
  const { clients } = await loadDefinition(join(folder, 'topology.yaml'), {})
  assert.deepEqual(Object.values(clients)[0]?.members, [
    { service: 'db1', url: 'http://db1:8008/primary', standbyUrl: 'http://db1:8008/replica' },
  ])
})

test('refuses an HTTP role probe that cannot tell a standby from a broken member', async (context) => {
  const folder = writeProject(context, topology('db3/app', "db3/app\nprimary: { http: ':8008/primary' }"))
  await assert.rejects(loadDefinition(join(folder, 'topology.yaml'), {}), /standby/)
})

test("gives the clients the contents of a URL's TLS files, without the CA's key", async (context) => {
  const [ca, key] = ['CERTIFICATE', 'PRIVATE KEY'].map((kind) => `-----BEGIN ${kind}-----\na+b=\n-----END ${kind}-----`)
  const cert = `${key}\n${ca}`
  const folder = writeProject(context, {
    'a.pem': cert,
    ...topology('db3/app', 'db3/app?sslrootcert=a.pem&sslcert=a.pem'),
  })
  const { clients, topology: recorded } = await loadDefinition(join(folder, 'topology.yaml'), {})
  const { tls } = parseDatabaseUrl(Object.values(clients)[0]!.members[0]!.url)
  assert.deepEqual(tls, { mode: 'verify-full', ca, cert })
  assert.doesNotMatch(JSON.stringify(recorded), /BEGIN/)
})

test('reads an include with several paths', async (context) => {
  const folder = writeProject(context, { 'all.yml': 'include: [{ path: [docker-compose.yml] }]' })
  assert.equal((await readOutline([join(folder, 'all.yml')], {})).services.size, 3)
})

test('a finding names the services whose traffic bypasses the WAN', async (context) => {
  const folder = writeProject(context, { ...compose('  lb: {}'), ...topology(url, 'postgres://lb\noutside: [lb]') })
  const definition = await loadDefinition(join(folder, 'topology.yaml'), {})
  assert.match(String(stackFactsOf(definition.topology).notCovered), /No WAN fault affects the traffic through lb/)
})

const throughApp = '{ write: { put: "http://app/{key}" }, read: { get: "http://app/{key}" } }'
const withEffect = throughApp.replace('read:', 'effect: { within: 5s, read: { get: "http://app/done/{key}" } }, read:')
for (const [workload, bypassed] of [
  ['postgres://u@db1,db2,db3/app', ['haproxy', 'app', 'nginx', 'worker']],
  ['postgres://u@haproxy/app', ['app', 'worker']],
  ['{ service: app, command: [run, "{local:db1,db2}"] }', ['haproxy', 'app', 'nginx', 'worker']],
  [throughApp, ['nginx', 'worker']],
  [withEffect, ['nginx']],
  [throughApp.replaceAll('app', 'nginx'), []],
] as const)
  test(`${workload} bypasses [${bypassed.join()}]`, async (context) => {
    const placed = threeRegions.replace('[db3]', '[db3, etcd, haproxy, app, nginx, worker]')
    const folder = writeProject(context, {
      ...compose(
        '  etcd: {}\n  haproxy: {}\n  app: {}\n  nginx: { depends_on: [app] }\n  worker: { depends_on: [app] }',
      ),
      'topology.yaml': placed.replace(url, `${workload}\nprimary: none\nmembers: [db1, db2, db3]`),
    })
    assert.deepEqual((await loadDefinition(join(folder, 'topology.yaml'))).topology.bypassed, bypassed)
  })
