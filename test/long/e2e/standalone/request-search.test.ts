// An app whose pages mislead the search, behind a proxy that starts only once the app is migrated and healthy.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const app = `
const redis = new (require('/firedrill/node_modules/ioredis'))('db')
setInterval(() => redis.ping(), 100)
let [cachedAt, limited] = [0, 0]
const pages = {
  '': () => ['logout', 'cached', 'limited', 'notes'].map((path) => '<a href="http://localhost/' + path + '">').join(''),
  logout: () => process.exit(1),
  async cached() {
    if (Date.now() - cachedAt < 1000) return
    for (let count = 0; count < 30; count++) await redis.ping()
    cachedAt = Date.now()
  },
  limited: () => (++limited > 60 ? 429 : redis.ping()),
  notes: () => redis.ping(),
  health: async () => (await redis.get('migrated')) ?? 500,
  migrate: () => redis.set('migrated', 'yes'),
  async late(key) {
    await redis.rpush('log', key)
    if (!/0000002[123]$/.test(key)) setTimeout(() => redis.rpush('orders', key), 3000)
  },
  async add(key) {
    await redis.multi().lpush('recent', key).ltrim('recent', 0, 9).exec()
    if (!/0000001[12]$/.test(key)) await redis.rpush('notes', JSON.stringify({ key, title: key }))
  },
}
require('node:http').createServer(async ({ url }, response) => {
  const [, name, key] = url.split('/')
  const result = pages[name] ? await pages[name](key) : 403
  typeof result === 'number' ? response.writeHead(result).end('HTTPS required') : response.end(result)
}).listen(8080)
`
const request = (path: string): string =>
  `node, -e, "fetch('http://app:8080/${path}').then(({ ok }) => process.exit(ok ? 0 : 1))"`
const compose = `services:
  db: { image: firedrill-redis, entrypoint: [redis-server, --save, '', --protected-mode, 'no'] }
  app:
    image: firedrill-node
    command: [node, /project/app.cjs]
    user: root
    volumes: ['.:/project:ro']
    healthcheck: { test: [CMD, ${request('health')}], interval: 5s }
  lb:
    image: firedrill-node
    command: [node, -e, "net.createServer((client) => stream.pipeline(client, net.connect(8080, 'app'), client, () => {})).listen(8000)"]
    expose: [8000]
    depends_on: { app: { condition: service_healthy } }
`
const head = `compose: docker-compose.yml
dependencies:
  db: { url: redis://db }
setup: [{ in: app, command: [${request('migrate')}] }]
`

test('caches, polling, rate limits and pruned lists or logs do not mislead the searches', async (context) => {
  const world = ['--world', testWorldName('search')]
  context.after(() => firedrill('down', ...world))
  const folder = writeProject(context, {
    'app.cjs': app,
    'docker-compose.yml': compose,
    'gamedays/hold.yaml':
      '{ title: Hold, load: { rate: 20/s, sample: 50 }, objectives: { rpo: 0s }, method: [{ hold: 5s }] }',
  })
  const topology = join(folder, 'topology.yaml')
  async function runWith(workload: string, expectedExitCode: number, ...command: string[]): Promise<string> {
    writeFileSync(topology, head + workload)
    const { exitCode, stdout, stderr } = await firedrill(...command, '--topology', topology, '--no-dashboard', ...world)
    context.diagnostic(stderr)
    assert.equal(exitCode, expectedExitCode, stderr + stdout)
    return stderr + stdout
  }

  await runWith('', 0, 'up')
  assert.deepEqual(readFileSync(topology, 'utf8').match(/get: .+/g), [
    'get: http://lb:8000/ } # reaches app',
    'get: http://lb:8000/notes } # reaches app, db',
  ])
  const forbidden = await runWith('workload: { check: { get: http://lb:8000/admin } }', 3, 'up')
  assert.match(forbidden, /Status: 403.*HTTPS required/s)
  assert.doesNotMatch(forbidden, /credentials/)
  assert.match(await runWith('workload: { check: { get: http://lb/ } }', 3, 'up'), /listens on port 8000, not on 80/)
  const output = await runWith("workload: { write: { post: 'http://lb:8000/add/{key}' } }", 1, 'run', '--json')
  assert.match(output, /"lostCount": 2,/)
  const partial = await runWith("workload: { write: { post: 'http://lb:8000/late/{key}' } }", 1, 'run')
  assert.match(partial, /3 acknowledged writes are in log but not in orders/)
})
