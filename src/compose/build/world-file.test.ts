import '#cli/register.ts'
import assert from 'node:assert/strict'
import { appendFileSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { threeDatabases, threeRegions, writeProject } from '#test/fixtures/compose-project.ts'
import { defaultAllocation } from '#world/docker/testbed.ts'
import { composeYaml } from '#world/docker/compose-yaml.ts'
import { copiesOn, mountedFileVersions, supportsSubpath } from './bind-mounts.ts'
import { composeProject } from '../load/compose-model.ts'
import { loadDefinition } from '../load/definition.ts'
import { forwardsInternalDns } from './host-names.ts'
import { buildWorldFile } from './world-file.ts'

async function derive(context: TestContext, more: string, topology = threeRegions, root: string | null = '/docker') {
  const folder = writeProject(context, { 'docker-compose.yml': threeDatabases + more, 'topology.yaml': topology })
  const definition = await loadDefinition(join(folder, 'topology.yaml'), {})
  const project = { name: 'shop', ...composeProject.parse(definition.outline.files[0]?.data) }
  const image = { reference: 'postgres', volumes: ['/declared'], contents: '' }
  const copied = copiesOn(undefined, definition.topology, definition.mounts, false)
  const input = {
    definition,
    project,
    images: { services: { db1: image, db2: image, db3: image, names: image }, driver: image },
    copies: [{ root, mounts: copied }],
    secrets: [],
  }
  return {
    copied,
    ...buildWorldFile(input, { world: 'w', creationId: 'id', prefixes: ['198.18.0', '198.18.1'], tag: 'tag' }),
  }
}

test("a pod takes the service's names and static address, and routes other regions through the WAN", async (context) => {
  const { services, networks } = await derive(
    context,
    `    hostname: third
    container_name: the-third
    ports: ['5432:5432']
    command: echo $HOME
    networks: { default: { ipv4_address: 10.9.0.253 } }
networks: { default: { external: true, name: production } }`,
  )
  const { 'db3-south': service = {}, 'pod-db3-south': pod = {} } = services
  assert.deepEqual([service['network_mode'], service['command']], ['service:pod-db3-south', 'echo $$HOME'])
  assert.deepEqual(
    ['hostname', 'container_name', 'ports', 'cap_add'].filter((key) => key in service),
    [],
  )
  assert.deepEqual(pod['networks'], {
    'stack-default': { ipv4_address: '10.9.0.253', aliases: ['db3', 'the-third', 'third', 'shop-db3-1', 'shop_db3_1'] },
  })
  // db1, db2, their alternates (.246, .245) and their regions' clients, but not the local client (.247).
  assert.deepEqual(pod['environment'], {
    FIREDRILL_GATEWAYS: '10.9.0.254=10.9.0.252',
    FIREDRILL_ROUTES: [251, 246, 250, 245, 249, 248].map((host) => `10.9.0.${host}=10.9.0.252`).join(' '),
  })
  assert.doesNotMatch(JSON.stringify(networks), /production|external/)
})

test('Compose does not wait for the end of a job that firedrill starts after a health check', async (context) => {
  const { services } = await derive(
    context,
    `    depends_on: { names: { condition: service_completed_successfully } }
  names: { image: postgres, depends_on: { db1: { condition: service_healthy } } }`,
    threeRegions.replace('[db3]', '[db3, names]'),
  )
  assert.partialDeepStrictEqual(services['db3-south']!['depends_on'], {
    names: { condition: 'service_started' },
  })
})

test("no mount can write to the user's files or volumes", async (context) => {
  const data = writeProject(context, { config: '' })
  mkdirSync(join(data, 'shared/part'), { recursive: true })
  const { services, volumes, copied } = await derive(
    context,
    `    volumes: [${data}/shared:/a, ${data}/shared/part:/b:ro, ${data}/absent:/c:ro, ${data}/config:/d:ro, real:/e, bound:/f]
volumes:
  real: { external: true, name: production }
  bound: { driver_opts: { type: none, o: bind, device: /production } }`,
  )
  const copy = `/docker/volumes/firedrill-w_copies/_data${data}`
  const mounts = services['db3-south']?.['volumes'] as readonly (string | { readonly source: string })[]
  assert.deepEqual(
    mounts.map((mount) => (typeof mount === 'string' ? mount : mount.source)),
    [
      `${copy}/shared:/a:rw`,
      `${copy}/shared/part:/b:ro`,
      `${copy}/absent:/c:ro`,
      `${copy}/config:/d:ro`,
      'stack-real',
      'stack-bound',
      'db3-south-6',
    ],
  )
  assert.doesNotMatch(JSON.stringify(volumes), /production|external/)

  const before = mountedFileVersions(copied, [])
  appendFileSync(join(data, 'config'), 'changed')
  assert.notDeepEqual(mountedFileVersions(copied, []), before)
  appendFileSync(join(data, 'shared/.hidden'), 'changed')
  assert.match(mountedFileVersions(copied, []).join(), /\.hidden 7 /)
  assert.doesNotMatch(mountedFileVersions(copied, [`${data}/shared`]).join(), /hidden/)
})

test("a recent engine mounts a copy as a subpath, without Docker's data folder", async (context) => {
  const { services } = await derive(context, '    volumes: [/absent/a:/a:ro]', threeRegions, null)
  assert.partialDeepStrictEqual(services['db3-south']?.['volumes'], [
    { type: 'volume', source: 'copies', target: '/a', read_only: true, volume: { subpath: 'absent/a', nocopy: true } },
  ])
  assert.ok(supportsSubpath('26.1.5+dfsg1', 'v2.40.3-desktop.1') && supportsSubpath('28.5.0', '5.5.1'))
  assert.ok(!supportsSubpath('25.0.1', '5.5.1') && !supportsSubpath('28.5.0', '2.9.0'))
})

test('refuses a writable system folder and a subnet without room', async (context) => {
  await assert.rejects(derive(context, '    volumes: [/sys/fs/cgroup:/c]'), /compose.yml:7:5: .*read-only/)
  await assert.rejects(
    derive(context, 'networks: { default: { ipam: { config: [{ subnet: 10.9.0.0/29 }] } } }'),
    /no room/,
  )
})

test("a copied symbolic link does not lead a mount back to the user's folders", async (context) => {
  const [data, disk] = [writeProject(context, {}), writeProject(context, {})]
  symlinkSync(disk, join(data, 'link'))
  symlinkSync(join(disk, 'gone'), join(data, 'dangling'))
  const { services } = await derive(context, `    volumes: [${data}:/a, ${data}/link/new:/b, ${data}/dangling:/c]`)
  const copy = `/docker/volumes/firedrill-w_copies/_data${disk}`
  assert.partialDeepStrictEqual(services['db3-south']?.['volumes'], [`${copy}/new:/b:rw`, `${copy}/gone:/c:rw`])
})

const withNameServer = (dns: string): string =>
  `    dns: ${dns}\n  names: { image: x, dns: 8.8.8.8, networks: { default: { ipv4_address: 10.9.0.2 } } }`

test('no network namespace has a DNS server outside the world', async (context) => {
  const topology = `${threeRegions}outside: [names]`
  const { services } = await derive(context, withNameServer('[8.8.8.8, 127.0.0.53, 10.9.0.254, 10.9.0.2]'), topology)
  const { wan, 'pod-db3-south': pod, ...others } = services
  assert.deepEqual(wan?.['networks'], { 'stack-default': { ipv4_address: '10.9.0.253' } })
  assert.deepEqual(pod?.['dns'], ['10.9.0.2', '10.9.0.253'])
  for (const [name, service] of Object.entries(others))
    assert.deepEqual(service['dns'], 'network_mode' in service ? undefined : ['10.9.0.253'], name)
})

test('only a service with internet access keeps its DNS servers, and its networks stay internal', async (context) => {
  const allow = 'allow: { db3: [internet], db2: [internet-always], db1: [internet] }'
  const { services, networks } = await derive(context, '    dns: 8.8.8.8', threeRegions + allow)
  assert.equal(networks['stack-default']?.['internal'], true)
  assert.deepEqual(
    ['db3-south', 'db2-west', 'db1-east'].map((name) => services[`pod-${name}`]!['dns']),
    [['8.8.8.8', '198.18.0.253'], undefined, ['198.18.0.253']],
  )
})

test('refuses a service with a reserved label', async (context) => {
  for (const label of ['firedrill.site', 'firedrill.maker', 'com.docker.compose.project'])
    await assert.rejects(derive(context, `    labels: [${label}=x]`), /compose.yml:7:5: .*is reserved/)
  await derive(context, '    labels: [failover_role=primary, team=x]')
})

test("a driver has memory and process limits, and the stack's services keep their own", async (context) => {
  const topology = threeRegions.replace(
    /^workload: .*/m,
    'workload: { image: python, command: [driver] }\nprimary: none\nmembers: [db1, db2, db3]',
  )
  const { services } = await derive(context, '    mem_limit: 4g', topology)
  assert.partialDeepStrictEqual(services['driver-south'], { mem_limit: '1024m', pids_limit: 4096 })
  assert.equal(services['db3-south']?.['mem_limit'], '4g')
})

test('only a service under clocks preloads the clock library, after its own', async (context) => {
  const { services } = await derive(context, '    environment: { LD_PRELOAD: own.so }', `${threeRegions}clocks: [db3]`)
  assert.match(JSON.stringify(services['db3-south']), /"LD_PRELOAD":"own.so \/opt\/firedrill-clock\/skew.so"/)
  assert.doesNotMatch(JSON.stringify(services['db1-east']), /clock/)
  await assert.rejects(derive(context, '', `${threeRegions}clocks: [db4]`), /"db4" is not a service.*db1, db2, db3/)
})

test('the variables of secrets and configs accompany the compose file, but are not written into it', async (context) => {
  const granted = 'secrets: { token: { environment: TOKEN } }\nconfigs: { page: { environment: PAGE } }'
  const files = { 'docker-compose.yml': threeDatabases + granted, '.env': 'TOKEN=swordfish\nPAGE=welcome\nOTHER=1' }
  const definition = await loadDefinition(join(writeProject(context, files), 'topology.yaml'), {})
  const image = { reference: 'postgres', volumes: [], contents: '' }
  const images = { services: { db1: image, db2: image, db3: image } }
  const input = { definition, project: definition.outline.project, images, secrets: [] }
  const file = buildWorldFile({ ...input, copies: [{ root: null, mounts: [] }] }, defaultAllocation())
  assert.deepEqual(file.variables, { TOKEN: 'swordfish', PAGE: 'welcome' })
  assert.doesNotMatch(composeYaml(file), /swordfish|welcome/)
})

test("the host's proxies and schedulers ignore a copy, whatever the labels of its service and image", async (context) => {
  const { services } = await derive(
    context,
    `    labels: [traefik.enable=true, ofelia.job-exec.mail.command=send, autoheal=true]
    deploy: { labels: [traefik.enable=true] }`,
  )
  assert.deepEqual(services['db3-south']?.['labels'], {
    'traefik.enable': 'false',
    'ofelia.enabled': 'false',
    'com.centurylinklabs.watchtower.enable': 'false',
    autoheal: 'False',
  })
  assert.doesNotMatch(JSON.stringify(services), /job-exec|traefik.enable=/)
})

test('labels stay if a service of the world may read them through the Docker socket', async (context) => {
  const { services } = await derive(
    context,
    `    labels: [traefik.enable=true]\n    volumes: [/var/run/docker.sock:/var/run/docker.sock]`,
    `${threeRegions}\nallow: { db3: [docker-socket] }`,
  )
  assert.deepEqual(services['db3-south']?.['labels'], { 'traefik.enable': 'true' })
})

test('an engine before 26.1.3 may not forward DNS queries, whatever its distribution appends to the version', () => {
  const versions = ['20.10.24+dfsg1', '25.0.5', '26.1.2-ce', '26.1.3', '26.1.10', '28.5.2+dfsg4']
  assert.deepEqual(versions.filter(forwardsInternalDns), ['26.1.3', '26.1.10', '28.5.2+dfsg4'])
})
