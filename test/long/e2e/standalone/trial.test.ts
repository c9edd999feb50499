// An app that starts slowly and in stages, as Keycloak does, and whose writes are faulty in one way each.
import assert from 'node:assert/strict'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const app = `
const redis = new (require('/firedrill/node_modules/ioredis'))('db')
const { createServer } = require('node:http')
const isSlow = !require('node:fs').existsSync('/tmp/started')
const after = (seconds) => !isSlow || process.uptime() > seconds
let deployedAt = isSlow ? Infinity : 0
const pages = {
  '': () => 200,
  add: (key) => redis.sadd('notes', key).then(() => 200),
  update: (key) => redis.set('note', key).then(() => 200),
  form: async (key) => [303, { location: '/notes/' + (await redis.rpush('forms', key)) }],
  // A trial's keys have prefixes of their own, and end at random.
  picky: (key) => (/^.{9}(0000|5yc1|bwo3)/.test(key) ? 422 : pages.add(key)),
}
createServer((_, response) => response.end()).listen(9000)
const server = createServer(async ({ url }, response) => {
  const [, name, key] = url.split('/')
  if (!after(30)) return response.writeHead(503).end()
  if (name === 'deploy') return response.end(String((deployedAt = Date.now() + 25000)))
  if (Date.now() < deployedAt) return response.writeHead(404).end()
  require('node:fs').writeFileSync('/tmp/started', '')
  response.writeHead(...[(await pages[name]?.(key)) ?? 404].flat())
  response.end(response.statusCode === 422 ? '<style>h1 { color: red }</style><h1>No such slug</h1>' : '')
})
setTimeout(() => server.listen(8080), isSlow ? 20000 : 0)
`
const compose = `services:
  db: { image: firedrill-redis, entrypoint: [redis-server, --save, '', --protected-mode, 'no'] }
  app: { image: firedrill-node, command: [node, /project/app.cjs], user: root, volumes: ['.:/project:ro'], expose: [8080] }
`
const head = `compose: docker-compose.yml
dependencies:
  db: { url: redis://db }
drills: { database-failover: {} }
setup: [{ in: app, command: [node, -e, "fetch('http://app:8080/deploy').then(({ ok }) => process.exit(ok ? 0 : 1))"] }]
`

test('a slow start is waited for, and a faulty write stops each command before any fault', async (context) => {
  const world = ['--world', testWorldName('trial')]
  context.after(() => firedrill('down', ...world))
  const folder = writeProject(context, { 'app.cjs': app, 'docker-compose.yml': compose })
  const [topology, drills] = [join(folder, 'topology.yaml'), join(folder, 'drills')]
  async function runWith(path: string, expectedExitCode: number, ...command: string[]): Promise<string> {
    writeFileSync(topology, `${head}workload: { write: { post: 'http://app:8080/${path}/{key}' } }`)
    const { exitCode, stdout, stderr } = await firedrill(...command, '--topology', topology, ...world)
    context.diagnostic(stderr + stdout)
    assert.equal(exitCode, expectedExitCode, stderr + stdout)
    return stderr + stdout
  }

  assert.match(await runWith('add', 0, 'up', '--no-dashboard'), /tried again.*ran setup\[0\]/s)
  assert.match(
    await runWith('form', 3, 'validate', '--workload'),
    /add this line to write:.*redirect: '\/notes\/\\d\+'/s,
  )
  assert.match(await runWith('update', 3, 'validate', '--workload'), /replaced the key of the first/)
  const options = ['--no-dashboard', '--out', drills]
  assert.match(await runWith('typo', 3, 'run', ...options), /Status: 404.*Edit the workload/s)
  for (const command of ['run', 'gameday']) {
    const output = await runWith('picky', 3, command, ...options)
    assert.match(output, /every request "write" failed before the first fault.*status 422: No such slug/s)
    assert.doesNotMatch(output, /Fault: /)
    assert.ok(!existsSync(join(drills, 'latest')))
  }
})
