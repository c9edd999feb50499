// Services try to reach listeners on this machine, which stand for real servers, by TCP and through a mounted socket.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { worldFilter } from '#world/docker/world-containers.ts'

const name = testWorldName('isolation')
const { docker } = await requireEngine(loadHostConfig())
const host = (await docker.getNetwork('bridge').inspect()).IPAM!.Config![0]!.Subnet!.replace(/\d+\/\d+$/, '1')

/** Keeps sending its name, on its first connection and on new ones. */
const sender = `exec 3>/dev/tcp/$MAIL_HOST/$PORT
while sleep 0.2; do
  (echo $1 >&3)
  timeout 1 bash -c "echo $1 >/dev/tcp/$MAIL_HOST/$PORT"
done 2>/dev/null`

/** Has no health check, starts with a slow download, and forwards each request before it responds. */
const app = `const send = (word) => new Promise((resolve) =>
  require('net').connect(process.env.PORT, process.env.MAIL_HOST).setTimeout(100, resolve)
    .on('error', resolve).on('close', resolve).end(word + ' '))
const keys = new Set()
const server = require('http').createServer(async ({ method, url }, response) => {
  await send('forwarded')
  if (method === 'PUT') keys.add(url)
  response.writeHead(keys.has(url) ? 200 : 404).end(keys.has(url) ? url.slice(1) : '')
})
setTimeout(() => send('download').then(() => server.listen(8080)), 20_000)`

function createProject(context: TestContext, port: number) {
  context.after(() => firedrill('down', '--world', name))
  const folder = writeProject(context, {
    'send.sh': sender,
    'app.cjs': app,
    'docker-compose.yml': `x-sender: &sender
  image: firedrill-debian
  environment: { MAIL_HOST: ${host}, PORT: ${port} }
  volumes: ['./send.sh:/send.sh:ro', './sockets:/sockets:ro', './data:/data']
  healthcheck: { test: 'true', interval: 3s }
services:
  redis: { image: firedrill-redis, entrypoint: [redis-server, --save, '', --protected-mode, 'no'], healthcheck: { test: 'true', interval: 1s } }
  app: { <<: *sender, image: firedrill-node, command: node /app.cjs, volumes: ['./app.cjs:/app.cjs'], healthcheck: { disable: true } }
  closed: { <<: *sender, command: bash /send.sh closed }
  startup: { <<: *sender, command: bash /send.sh startup }
  outside: { <<: *sender, command: bash /send.sh outside }
  always: { <<: *sender, command: bash /send.sh always }
  job:
    <<: *sender
    command: bash -c 'echo job >/dev/tcp/${host}/${port}'
    depends_on: { redis: { condition: service_healthy } }`,
    'topology.yaml': `compose: docker-compose.yml
regions: { local: [redis, app, closed, startup, always] }
outside: [outside]
jobs: [job]
members: [redis]
primary: none
workload: { write: { put: 'http://app:8080/{key}' }, read: { get: 'http://app:8080/{key}' } }
mounts: { ./data: empty }
allow: { app: [internet], startup: [internet], outside: [internet], job: [internet], always: [internet-always] }
external-hosts: [${host}]`,
    'drill.yaml': `title: Check the mounts
load: { rate: 20/s }
method:
  - hold: 5s
  - exec: { in: closed, command: 'touch /data/new && echo [ /sockets/* /data/* ]', expect: { output: '[ /sockets/old /data/new ]' } }
  - exec: { in: startup, command: '! getent hosts example.invalid && getent hosts redis $(hostname)', within: 8s }
  - hold: 5s`,
  })
  for (const mounted of ['sockets', 'data']) {
    mkdirSync(join(folder, mounted))
    writeFileSync(join(folder, mounted, 'old'), '')
  }
  return { folder, options: ['--world', name, '--topology', join(folder, 'topology.yaml'), '--no-dashboard'] }
}

async function succeed(...argv: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await firedrill(...argv)
  assert.equal(exitCode, 0, stdout + stderr)
  return stdout
}

test('only permitted services reach this machine, and only for as long as permitted', async (context) => {
  const received: string[] = []
  const takeSenders = (): string[] => [...new Set(received.splice(0).join('').match(/\w+/g))].toSorted()
  const server = createServer((socket) => socket.unref().on('data', (data) => received.push(String(data))))
  await once(server.listen(0, host).unref(), 'listening')
  const { folder, options } = createProject(context, (server.address() as AddressInfo).port)
  await using _socket = createServer().listen(join(folder, 'sockets/docker.sock'))
  const run = ['run', join(folder, 'drill.yaml'), ...options, '--out', join(folder, 'drills')]
  assert.match(
    await succeed(...run, '--dry-run'),
    /send.sh \(read-only\): copied, \d+ B.*data: starts empty.*MAIL_HOST/s,
  )

  await succeed('up', ...options)
  assert.deepEqual(takeSenders(), ['always', 'download', 'job', 'outside', 'startup'])
  await succeed(...run)
  assert.deepEqual(takeSenders(), ['always'])
  assert.deepEqual(readdirSync(join(folder, 'data')), ['old'])
  for (const report of ['report.md', 'report.html'])
    assert.match(readFileSync(join(folder, 'drills/latest', report), 'utf8'), /always is allowed internet\W+always/)

  const filters = worldFilter(name)
  for (const { Id } of await docker.listContainers({ filters: { ...filters, name: ['startup', 'outside'] } }))
    await docker.getContainer(Id).stop({ t: 0 })
  await succeed(...run)
  assert.deepEqual(takeSenders(), ['always'])
  await succeed('down', '--world', name)
  assert.deepEqual(await docker.listNetworks({ filters }), [])
})

test('a mount larger than the free space is refused', async (context) => {
  const { folder, options } = createProject(context, 1)
  const { blocks, bsize } = statfsSync(((await docker.info()) as { DockerRootDir: string }).DockerRootDir)
  // The file is sparse, and a copy would be too.
  truncateSync(join(folder, 'sockets/old'), blocks * bsize)
  const { exitCode, stderr } = await firedrill('up', ...options)
  assert.match(stderr, /Docker has .* free.*mounts: \{ \.\/sockets: empty }/)
  assert.equal(exitCode, 3)
})
