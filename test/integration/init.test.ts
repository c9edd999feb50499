// `init` and `validate` with the real Docker Compose, and without a daemon.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { readOutline } from '#compose/load/outline.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'

process.env['DOCKER_HOST'] = 'unix:///absent.sock'

function enterFolder(context: TestContext, files: Record<string, string>): void {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'firedrill-init-'))]
  process.chdir(folder)
  context.after(() => {
    process.chdir(before)
    rmSync(folder, { recursive: true })
  })
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(name), { recursive: true })
    writeFileSync(name, text)
  }
}

test('init merges an override and an extended service, and other commands find the project', async (context) => {
  enterFolder(context, {
    'compose.yaml': `services:
  app: { image: shop, depends_on: [db], healthcheck: { test: 'curl -f localhost:\${SHOP_PORT:-80}/up' } }
  debug: { image: shop, profiles: [debug] }
  db: { extends: { file: base/db.yaml, service: db }, environment: { POSTGRES_DB: shop } }`,
    'compose.override.yaml': "services: { db: { environment: { TZ: UTC }, volumes: ['${PWD}/data:/data'] } }",
    'base/db.yaml': 'services: { db: { image: postgres, env_file: db.env } }',
    'base/db.env': 'POSTGRES_PASSWORD=hunter2',
    '.env': 'SHOP_PORT=3000',
  })
  const folder = process.cwd()
  process.chdir('base')
  const created = await firedrillInProcess('init')
  assert.match(
    created.stdout,
    /workflows\/firedrill.yml\nnext: \S*firedrill record\nthen: \S*firedrill run region-loss\n$/,
    created.stderr + created.stdout,
  )
  assert.match(
    readFileSync('../firedrill.yaml', 'utf8'),
    /compose.override.yaml.*postgres:\$\{POSTGRES_PASSWORD\}@db\/shop/s,
  )
  assert.equal(
    (await firedrillInProcess('validate')).stdout,
    'drills.database-failover in ../firedrill.yaml is valid\n',
  )
  assert.match((await firedrillInProcess('run', '--dry-run')).stdout, /\(database-failover\): dry run/)
  assert.match((await firedrillInProcess('init')).stderr, /refusing to overwrite ..\/firedrill.yaml/)
  const { services } = await readOutline(
    [join(folder, 'compose.yaml'), join(folder, 'compose.override.yaml')],
    process.env,
  )
  assert.equal(services.get('db')?.volumes[0]?.source, join(folder, 'data'))
})

test('an unset variable is an open question, and remains an error if the question is deleted', async (context) => {
  enterFolder(context, { 'compose.yml': 'services: { app: { image: x, user: $SHOP_USER }, db: { image: redis } }' })
  await firedrillInProcess('init')
  assert.match((await firedrillInProcess('validate')).stderr, /firedrill.yaml:\d+:\d+: environment: .*SHOP_USER.*\?/)
  writeFileSync('firedrill.yaml', readFileSync('firedrill.yaml', 'utf8').replace('environment: TODO', ''))
  assert.match((await firedrillInProcess('validate')).stderr, /compose.yml:1:\d+: .*SHOP_USER is not set/)
})

test('init needs a compose file and a writable folder', async (context) => {
  enterFolder(context, { 'app/compose.yml': 'services: { app: { image: x }, db: { image: redis } }' })
  assert.match((await firedrillInProcess('init')).stderr, /found no compose file.*--from/)
  const { exitCode, stderr } = await firedrillInProcess('init', '/dev/null/days', '--from', 'app/compose.yml')
  assert.match(stderr, /cannot write to \/dev\/null\/days \(/)
  assert.equal(exitCode, 3)
})

test('the workflow installs firedrill from a stated URL, and a URL with a secret writes nothing', async (context) => {
  enterFolder(context, { 'compose.yml': 'services: { app: { image: x }, db: { image: redis } }' })
  const refused = await firedrillInProcess('init', '--install-from', 'git+https://hunter2@git.example/firedrill.git')
  assert.equal(refused.exitCode, 3)
  assert.doesNotMatch(refused.stderr, /hunter2/)
  assert.deepEqual(readdirSync('.'), ['compose.yml'])
  await firedrillInProcess('init', '--install-from', 'git+https://git.example/firedrill.git#v1')
  const workflow = readFileSync('.github/workflows/firedrill.yml', 'utf8')
  assert.ok(workflow.includes('PACKAGE: "git+https://git.example/firedrill.git#v1"'), workflow)
})
