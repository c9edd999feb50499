import '#cli/register.ts'
import assert from 'node:assert/strict'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { threeDatabases, threeRegions, writeProject } from '#test/fixtures/compose-project.ts'
import { describeThirdParties } from './external-hosts.ts'
import { readOutline } from './outline.ts'
import { composeStack } from '../stack.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'

/** The access of a compose stack does not depend on the runbook. */
const anyRunbook = {} as Runbook

function load(context: TestContext, db3: string, topology = '') {
  const files = { 'docker-compose.yml': `${threeDatabases}    ${db3}`, 'topology.yaml': threeRegions + topology }
  const folder = writeProject(context, files)
  mkdirSync(join(folder, 'data/big'), { recursive: true })
  writeFileSync(join(folder, 'data/file'), 'x'.repeat(2000))
  writeFileSync(join(folder, 'data/big/file'), 'x'.repeat(5000))
  symlinkSync('/', join(folder, 'link'))
  return composeStack.load!(join(folder, 'topology.yaml'), [])
}

for (const key of ['provider', 'models'])
  test(`refuses ${key} even with a permission`, async (context) => {
    const loading = load(context, `${key}: { type: model }`, 'allow: { db3: [privileged] }')
    await assert.rejects(loading, new RegExp(`compose.yml:7:5: .*"${key}" is not supported`))
  })

for (const [setting, permission] of [
  ['pid: container:production', 'privileged'],
  ['ipc: host', 'privileged'],
  ['uts: host', 'privileged'],
  ['cap_add: [ALL]', 'privileged'],
  ['security_opt: [seccomp=unconfined]', 'privileged'],
  ['post_start: [{ command: x, privileged: true }]', 'privileged'],
  ['deploy: { resources: { reservations: { devices: [{ count: 1 }] } } }', 'privileged'],
  ['future_key: 1', 'privileged'],
  ['volumes: [/:/rootfs:ro]', 'host-paths'],
  ['volumes: [./link:/rootfs:ro]', 'host-paths'],
  ['volumes: [/var/run/postgresql:/s:ro]', 'host-paths'],
] as const)
  test(`${setting} needs a permission for that service, which the report states`, async (context) => {
    const advice = new RegExp(`compose.yml:7:5: .*allow: \\{ db3: \\[${permission}]`)
    await assert.rejects(load(context, setting, `allow: { db1: [${permission}] }`), advice)
    const { topology } = await load(context, setting, `allow: { db3: [${permission}] }`)
    assert.ok(composeStack.describe(topology).summary.endsWith(`db3 is allowed ${permission}`))
  })

test('settings that stay within the container need no permission', async (context) => {
  const settings = ['privileged: false', 'devices: []', 'cap_add: [IPC_LOCK]', 'ipc: shareable', 'x-team: a']
  settings.push("networks: { default: { ipv6_address: 'fd00::2', priority: 1, mac_address: '02:00:00:00:00:01' } }")
  await assert.doesNotReject(load(context, settings.join('\n    ')))
})

for (const [db3, topology, message] of [
  ['pre_start: [{ command: x }]', 'allow: { db3: [privileged] }', /compose.yml:7.*"pre_start" is not supported/],
  ['networks: { default: { interface_name: lan } }', '', /compose.yml:7.*"interface_name" is not supported/],
  ['networks: { default: { link_local_ips: [169.254.1.1] } }', '', /"link_local_ips" is not supported/],
  ['networks: { default: { driver_opts: { a: b } } }', '', /"driver_opts" is not supported/],
  ['', 'allow: [internet]', /\{ app: \[internet] }/],
  ['', 'allow: { db4: [internet] }', /no active service "db4"/],
  ['network_mode: service:db2', 'allow: { db2: [internet] }', /the same internet access/],
  ['volumes: [/sys:/s]', 'allow: { db3: [host-paths] }', /read-only/],
  ['volumes: [./data:/d]', 'mounts: { ./date: empty }', /no service mounts/],
  ['volumes: [./data:/d]', 'mounts: { ./data/file: empty }', /only a folder/],
  ['volumes: [./data:/d, ./data/big:/b]', 'mounts: { ./data: empty }', /contains the mount/],
] as const)
  test(`refuses ${topology} ${db3}`, (context) => assert.rejects(load(context, db3, topology), message))

test('init names the outside hosts that a compose file states, and only the variable of any other', async (context) => {
  const environment = "{ RATES_URL: 'https://rates.example/v1', HOOK_URL: '${HOOK_URL}', PEER_URL: 'http://db1' }"
  const files = { 'compose.yaml': `${threeDatabases}    environment: ${environment}` }
  const path = join(writeProject(context, files), 'compose.yaml')
  const outline = await readOutline([path], { HOOK_URL: 'https://private.example/hook' })
  assert.match(
    describeThirdParties(outline)!,
    /reach rates.example \(RATES_URL of db3\) and the host in the variable HOOK_URL of db3\. /,
  )
})

test('the external hosts of a service with internet access must be confirmed', async (context) => {
  const setting = `environment: ${JSON.stringify({
    MONGO: 'mongodb://app:sword.fish:1/@a.example:1,b.example:2/app',
    SMTP_HOST: 'c.example',
    KAFKA: 'd.example:9092,10.1.2.3:9092',
    DOTNET: 'Server=e.example;Password=sword.fish',
    EMAIL_HOST_PASSWORD: 'sword.fish',
    INTERNAL: 'http://db1:80 http://localhost:80 0.0.0.0:80',
    NODE_VERSION: '24.1.0',
  })}`
  const line = 'external-hosts: ["a.example","b.example","c.example","d.example","10.1.2.3","e.example"]'
  const allow = 'allow: { db3: [internet] }\n'
  await assert.rejects(load(context, setting, `${allow}external-hosts: [a.example]`), ({ message }: Error) => {
    assert.ok(message.includes('write to b.example (MONGO of db3)') && message.endsWith(line), message)
    return true
  })
  assert.match(
    (await load(context, setting, allow + line)).describeAccess(anyRunbook).lines.at(-1)!,
    /startup.*SMTP_HOST \(c.example/,
  )
  assert.equal(
    (await load(context, setting)).describeAccess(anyRunbook).lines.at(-1),
    'db3: no internet access; external hosts in MONGO, SMTP_HOST, KAFKA, DOTNET',
  )
})

test('the dry run has the treatment and size of each mount', async (context) => {
  const stack = await load(
    context,
    'volumes: [./data:/a:ro, ./absent:/b, /run/postgresql:/c, /sys:/d:ro, named:/e]',
    'mounts: { ./data/big: empty, /run/postgresql: empty }\nallow: { db3: [host-paths] }',
  )
  assert.partialDeepStrictEqual(
    stack.describeAccess(anyRunbook).lines.map((line) => line.replace(/\S+firedrill-project-\w+/, '.')),
    [
      'db3: ./data (read-only): copied, 2.0 kB',
      'db3: ./absent: starts empty',
      'db3: /run/postgresql: starts empty',
      'db3: /sys (read-only): the original is mounted',
      'db3: volume named: starts empty',
    ],
  )
})

test('an error about a setting does not quote its value from .env', async (context) => {
  const compose = `${threeDatabases}    cap_add: ['\${CAPABILITY}']`
  const files = { 'docker-compose.yml': compose, 'topology.yaml': threeRegions, '.env': 'CAPABILITY=planted_4kq9' }
  await assert.rejects(composeStack.load!(join(writeProject(context, files), 'topology.yaml'), []), (error: Error) => {
    assert.match(error.message, /cap_add.*\*{3}/s)
    assert.doesNotMatch(error.message, /4kq9/i)
    return true
  })
})
