// The faults that fit any stack, on a small Redis stack with real disks. The tests share one world.
import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import '#cli/register.ts'
import { healAll } from '#chaos/heal.ts'
import { servicesOf } from '#chaos/proof/targets.ts'
import { offDisksEvidence } from '#chaos/proof/unsynced.ts'
import { prepareExec, prepareStart, runCustomStep } from '#run/steps/custom-steps.ts'
import { chooseFirst } from '#plan/runbook/role-targets.ts'
import { execSpec } from '#schema/runbook/custom-steps.ts'
import { sample } from '#schema/record/sample.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { countLeftoverResources, countStuckNetworks } from '#test/rigs/left-on-machine.ts'
import { docker } from '#test/rigs/take-world.ts'
import { tryFault } from '#test/rigs/try-fault.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { pollUntil } from '#util/wait.ts'
import { listLoopDevices } from '#world/disks/loop-devices.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'

const name = testWorldName('redis-faults')
const topology = 'test/fixtures/redis-faults/topology.yaml'
const devices = () => listLoopDevices().filter((device) => device.world === name)
let world: DockerWorld

async function shell(service: string, script: string): Promise<string> {
  const { stdout, stderr } = await world.exec(servicesOf(world.topology, service)[0]!, ['sh', '-c', script])
  return (stdout + stderr).trim()
}

before(async () => {
  const { stdout, stderr } = await firedrill('up', '--world', name, '--topology', topology, '--no-dashboard')
  assert.match(stdout + stderr, new RegExp(`world ${name} is ready`))
  world = await openWorldOn(docker, name)
})

after(async () => {
  await world?.[Symbol.asyncDispose]()
  const { stdout, stderr } = await firedrill('down', '--world', name)
  assert.equal(await countLeftoverResources(docker, name), countStuckNetworks(stdout + stderr))
  assert.deepEqual(devices(), [])
})

void test('no file has the secrets that a service prints, and no summary quotes its output', async (context) => {
  using out = mkdtempDisposableSync(join(tmpdir(), 'firedrill-secrets-'))
  const options = ['--world', name, '--topology', topology, '--out', out.path, '--no-dashboard']
  const run = await firedrill('run', 'test/fixtures/redis-faults/leak.yaml', ...options)
  const logs = await firedrill('logs', 'redis2', '--world', name)
  const folder = join(out.path, 'latest')
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8')
  const files = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile())
  for (const text of [run.stdout + run.stderr, logs.stdout, ...files.map((file) => read(file.name))])
    assert.doesNotMatch(text, /MARK[a-z]/)
  for (const text of [logs.stdout, read('logs.ndjson'), read('report.html')]) assert.match(text, /careless \*{3} \*{3}/)
  assert.match(read('report.md'), /exit code was 1 .*see report\.html/)
  assert.doesNotMatch(read('report.md') + read('junit.xml'), /careless/)
  await firedrill('report', '--out', out.path, '--quote-logs')
  assert.match(read('report.md'), /careless/)

  await context.test("the drill has also recorded the CPU wait of the stack's own containers", () => {
    const samples = read('samples.ndjson').trim().split('\n')
    const intervals = samples.flatMap((line) => sample.parse(JSON.parse(line)).cpuWait?.['redis1.a'] ?? [])
    assert.ok(intervals.some(({ usage }) => usage !== undefined && usage.world > 0))
  })
})

void test('a port is cut within a region, connections are reset, and a service moves', async (context) => {
  const cut = { kind: 'partition', options: { target: 'a -> redis1.a', port: 6379 } }
  await tryFault(world, cut, context, async () => {
    const { exitCode } = await world.exec({ site: world.topology.home, service: 'pod-client' }, [
      'timeout',
      '1',
      'bash',
      '-c',
      ': </dev/tcp/redis1/6379',
    ])
    assert.equal(exitCode, 124, 'the handshake times out')
    assert.equal(await shell('redis2.b', 'redis-cli -h redis1 ping'), 'PONG')
  })
  await tryFault(world, { kind: 'link-degrade', options: { target: 'all', reset: true } }, context)
  const kill = { kind: 'container-kill', options: { target: 'redis2.b', 'new-address': true } }
  const lookUp = () => shell('redis1.a', 'getent hosts redis2')
  const former = await lookUp()
  await tryFault(world, kill, context, async () => assert.equal(await lookUp(), ''))
  assert.match(await lookUp(), /^\d.* redis2/)
  assert.notEqual(await lookUp(), former)

  const ping = () => shell('redis1.a', 'timeout 1 redis-cli -h redis2 ping')
  assert.equal(await pollUntil(ping, (reply) => reply === 'PONG', 30_000, 200), 'PONG')
  const tunnel = await world.gateway.connect('redis2.b', 6379)
  tunnel.destroy()
  const toMoved = { kind: 'partition', options: { target: 'redis1.a -> redis2.b' } }
  await tryFault(world, toMoved, context, async () => assert.equal(await ping(), ''))
})

for (const [mode, newConnection, oldConnection] of [
  ['reset', /Connection refused/, /reset by peer/],
  ['silent', /^$/, /still waiting/],
] as const)
  void test(`a server fails one caller (${mode}), but serves others and can call back`, async (context) => {
    const blocked = shell('redis2.b', 'redis-cli -h redis1 blpop never 60')
    const listClients = () => shell('redis1.a', 'redis-cli client list')
    const ping = () => shell('redis2.b', 'timeout 1 redis-cli -h redis1 ping')
    await pollUntil(listClients, (clients) => clients.includes('cmd=blpop'), 30_000, 100)
    async function checkDowntime(): Promise<void> {
      assert.doesNotMatch(await listClients(), /cmd=blpop/)
      assert.match(await ping(), newConnection)
      assert.equal(await shell('redis1.a', 'redis-cli -h redis2 ping'), 'PONG')
      const other = { site: world.topology.home, service: 'pod-client' }
      assert.equal((await world.exec(other, ['bash', '-c', ': </dev/tcp/redis1/6379'])).exitCode, 0)
    }
    async function checkReturn(): Promise<void> {
      assert.equal(await pollUntil(ping, (reply) => reply === 'PONG', 30_000, 100), 'PONG')
      assert.match(await Promise.race([blocked, Promise.resolve('still waiting')]), oldConnection)
    }
    blocked.catch(() => {})
    const fault = { kind: 'database-failover', options: { target: 'redis2.b -> redis1.a', mode } }
    await tryFault(world, fault, context, checkReturn, checkDowntime)
  })

void test('a rolling restart stops each server gracefully, and waits until it listens', async (context) => {
  const readRunIds = () =>
    shell('redis2.b', 'for host in redis1 redis2; do redis-cli -h $host info | grep run_id; done')
  const former = await readRunIds()
  const proof = await tryFault(world, { kind: 'rolling-restart', options: { target: 'redis1.a, redis2.b' } }, context)
  assert.match(proof, /^redis1 stopped in [\d.]+ m?s; redis2 stopped in [\d.]+ m?s$/)
  assert.equal(new Set(`${former} ${await readRunIds()}`.match(/run_id:\w+/g)).size, 4)
})

for (const [kind, options] of Object.entries({
  'link-degrade': { target: 'a <-> b', delay: '300ms' },
  'region-freeze': { target: 'region a' },
  'container-pause': { target: 'redis1.a' },
  'cpu-starvation': { target: 'redis1.a' },
  'memory-limit': { target: 'redis1.a' },
}))
  void test(`${kind} takes effect, and the server responds after the heal`, async (context) => {
    await tryFault(world, { kind, options }, context)
    assert.equal(await shell('redis2.b', 'redis-cli -h redis1 ping'), 'PONG')
  })

void test('a server reports the skewed time until the heal', async (context) => {
  const hoursAhead = async () => (Number.parseInt(await shell('redis1.a', 'redis-cli time')) - Date.now() / 1000) / 3600
  const skew = { kind: 'clock-skew', options: { target: 'redis1.a', by: '-2h' } }
  const proof = await tryFault(world, skew, context, async () => assert.equal(Math.round(await hoursAhead()), -2))
  assert.match(proof, /redis1\.a \(redis-server\)/)
  assert.ok(Math.abs(await hoursAhead()) < 0.5)
})

void test("a snapshot in a member's own file system is reported, but a log is not", async () => {
  await shell(
    'redis2.b',
    'echo data | tee /var/log/dump.rdb /var/log/redis.log; touch -d "1 minute" /var/log/dump.rdb /var/log/redis.log',
  )
  const evidence = await offDisksEvidence(servicesOf).survey(world, { target: 'redis1.a, redis2.b' })
  assert.deepEqual(evidence, { offDisks: ['redis2 writes to /var/log/dump.rdb'] })
})

void test('a blackout keeps only the synced data of a volume and of a copied folder', async (context) => {
  assert.notDeepEqual(devices(), [])
  const folders = Object.entries({ 'redis1.a': '/var/lib/firedrill/redis', 'redis2.b': '/data' })
  for (const [service, folder] of folders)
    await shell(service, `cd ${folder} && echo kept >probe1 && sync -f . && echo lost >probe2`)
  await tryFault(world, { kind: 'power-loss', options: { target: 'all regions', reboot: 'hard' } }, context)
  // Only redis1 has a restart policy.
  assert.deepEqual(await healAll(world), { healed: ['redis2.b brought back'], left: [] })
  for (const [service, folder] of folders) assert.equal(await shell(service, `cat ${folder}/probe*`), 'kept')
  assert.match(await shell('redis2.b', 'cat /data/seed.txt'), /copied/)
})

void test('a service sees each disk fault, and can write again after it', async (context) => {
  // After the blackout, the replica syncs again. It exits if a disk fault keeps it from reopening its AOF.
  const synced = /aof_rewrite_in_progress:0.*master_link_status:up/s
  const readInfo = () => shell('redis2.b', 'redis-cli info persistence replication')
  assert.match(await pollUntil(readInfo, (info) => synced.test(info), 60_000, 200), synced)
  const inVolume = (script: string) => shell('redis2.b', `cd /data; ${script}`)
  const write = 'dd if=/dev/zero of=probe bs=2M count=1 conv=fsync status=none && echo written'
  const expectDuring = (kind: string, script: string, output: RegExp) =>
    tryFault(world, { kind, options: { target: 'redis2.b' } }, context, async () =>
      assert.match(await inVolume(script), output),
    )
  await expectDuring('disk-full', write, /No space left/)
  // The writer cannot be killed, so wait until the kernel shows that it is blocked.
  const blocked = 'touch late >/dev/null 2>&1 & while grep -q "^State:.[RS]" /proc/$!/status; do :; done; ls late'
  await expectDuring('disk-stall', blocked, /No such file/)
  await expectDuring('disk-error', write, /Input\/output error|Read-only file system|Cannot allocate memory/)
  assert.equal(await inVolume(write), 'written')
  await tryFault(world, { kind: 'disk-loss', options: { target: 'redis2.b' } }, context)
  assert.match(await inVolume('ls seed.txt probe'), /^seed\.txt\n.*probe.*No such file/)
})

void test('a service stays dormant, and then starts with the data that a restore step wrote', async ({ signal }) => {
  assert.equal((await world.containers()).find(({ service }) => service === 'spare')?.state, 'created')
  await shell('redis1.a', 'redis-cli set restored yes')
  const scope = { world, choose: chooseFirst }
  const command = 'redis-cli -h redis1 --rdb /var/lib/firedrill/redis/dump.rdb'
  const steps = [
    await prepareExec(scope, execSpec.parse({ in: 'spare', restore: true, command })),
    await prepareStart(scope, { services: ['spare'], within: 60_000 }),
  ]
  for (const step of steps) {
    const { failed, output } = await runCustomStep(step, String, signal)
    assert.equal(failed, null, output)
  }
  assert.equal(await shell('spare.b', 'redis-cli get restored'), 'yes')
})
