// Bad input to `run` and `validate`: one clear line for each mistake, exit code 3, and nothing is started. Needs no world.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { checkout } from '#world/host/checkout.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { firedrillInProcess } from '../rigs/in-process.ts'

interface Ended {
  readonly exitCode: number | null
  readonly stdout: string
  readonly stderr: string
}

async function firedrill(
  argv: readonly string[],
  options: { readonly environment?: Readonly<Record<string, string>>; readonly uid?: number } = {},
): Promise<Ended> {
  const { environment = {}, ...more } = options
  const child = spawn(process.execPath, [join(checkout, 'src/cli', 'main.ts'), ...argv], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...environment },
    ...more,
  })
  const output = { stdout: '', stderr: '' }
  child.stdout.on('data', (chunk: Buffer) => (output.stdout += chunk.toString()))
  child.stderr.on('data', (chunk: Buffer) => (output.stderr += chunk.toString()))
  const [exitCode] = (await once(child, 'close')) as [number | null]
  return { exitCode, ...output }
}

function assertRefused({ exitCode, stdout, stderr }: Ended, expected: RegExp): void {
  assert.equal(exitCode, 3, stderr)
  assert.equal(stdout, '')
  assert.match(stderr, expected)
  assert.equal(stderr.trim().split('\n').length, 1, stderr)
}

const head = `title: A drill
load: { rate: 10/s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 500ms' }
method:
`

/** Case name, runbook text and expected error. */
const invalidRunbooks: readonly (readonly [string, string, RegExp])[] = [
  ['broken-yaml', `${head}  - hold: [1s\n`, /broken-yaml\.yaml:5:11: invalid YAML: /],
  [
    'unknown-key',
    `${head}  - holt: 1s\n`,
    /unknown-key\.yaml:5:5: method\[0\]\.holt: expected a known key, found the key "holt"/,
  ],
  [
    'unknown-region',
    `${head}  - fault: { id: x, kind: region-freeze, target: region q }\n`,
    /unknown-region\.yaml:5:50: method\[0\]\.fault\.target: expected "region X" where X is one of a, b, c, found "region q"/,
  ],
  [
    'nobody-to-ask',
    `${head}  - manual: Really?\n`,
    /nobody-to-ask\.yaml:5:13: .*nobody can confirm this step\. Use an interactive terminal or --skip-manual/,
  ],
]

describe('invalid drill input', () => {
  let folder: string
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'firedrill-input-'))
  })
  after(() => rm(folder, { recursive: true }))

  for (const [name, text, expected] of invalidRunbooks)
    test(`a runbook with ${name} is refused with line and column`, async () => {
      const file = join(folder, `${name}.yaml`)
      await writeFile(file, text)
      assertRefused(await firedrillInProcess('run', file), expected)
    })

  for (const [argv, expected] of [
    [['run', 'region-los'], /unknown runbook "region-los" \(did you mean "region-loss"\?\).*firedrill list.* the path/],
    [['run', 'region-loss', '--topolgy', 'standard'], /unknown option '--topolgy'.*--topology/],
    [
      ['run', 'region-loss', '--set', 'topology.home=d'],
      /--set topology\.home=d: .*expected one of a, b, c, found "d"/,
    ],
    [['run', 'region-loss', '--set', 'topology.region=a'], /--set topology\.region=a: .*did you mean "regions"/],
    [['run', 'region-loss', '--seed', 'x'], /--seed must be an integer/],
    [['validate', 'region-loss', '--set', 'x'], /--set: expected path=value/],
    [['validate', 'region-loss', '--set', 'x=1'], /--set x=1: the runbook has no key or parameter "x"/],
    [['validate'], /specify a runbook, a folder, --topology, --workload or --schema/],
    [['run'], /specify a runbook, such as region-loss, or --all; \.\/firedrill list/],
    [['run', 'region-loss', '--all'], /specify either runbooks \(region-loss\) or --all, not both/],
    [['run', 'region-loss', 'region-los'], /unknown runbook "region-los"/],
    [
      ['run', 'region-loss', '--junit', '/dev/null/junit.xml'],
      /cannot write the --junit file \/dev\/null\/junit\.xml \(/,
    ],
  ] as const)
    test(`firedrill ${argv.join(' ')}: one clear line`, async () => {
      assertRefused(await firedrillInProcess(...argv), expected)
    })

  test('a second command on a locked world reports the lock owner', async () => {
    const docker = dockerOf(loadHostConfig())
    await using lock = await lockWorld({ docker, world: 'test-busy', doing: 'a test', say: () => {} })
    await lock.claim()
    const busy = new RegExp(
      `world test-busy is locked by "a test" of user .*, process ${process.pid} on host .* in ${checkout} \\(since [\\d:]{8}\\)\\. Wait for it, stop it, or use --world NAME`,
    )
    assertRefused(await firedrill(['run', 'region-loss', '--world', 'test-busy']), busy)
    for (const command of ['up', 'fault heal', 'down', 'failover', 'failback'])
      assertRefused(await firedrill([...command.split(' '), '--world', 'test-busy']), busy)
  })
})

/** Fakes the API of an outdated Docker Engine. */
async function oldDocker(socket: string): Promise<Server> {
  const server = createServer((request, response) => {
    response.setHeader('content-type', 'application/json')
    const version = request.url?.includes('version') === true
    response.end(JSON.stringify(version ? { Version: '19.03.15', Arch: 'amd64' } : { OSType: 'linux' }))
  }).listen(socket)
  await once(server, 'listening')
  return server
}

describe('a machine that is not ready for a drill', () => {
  let folder: string
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'firedrill-docker-'))
  })
  after(() => rm(folder, { recursive: true }))

  test('an unreachable Docker daemon is reported with a fix', async () => {
    const environment = { DOCKER_HOST: `unix://${folder}/none.sock` }
    assertRefused(
      await firedrill(['run', 'region-loss', '--world', 'test-none'], { environment }),
      /is not responding: .*ENOENT.*; start it/,
    )
  })

  test('an outdated Docker is reported with the required version', async () => {
    const socket = join(folder, 'old.sock')
    const server = await oldDocker(socket)
    const environment = { DOCKER_HOST: `unix://${socket}` }
    const ended = await firedrill(['run', 'region-loss', '--world', 'test-old'], { environment })
    server.close()
    assertRefused(ended, /Docker Engine 19\.03\.15 is too old: firedrill requires 20\.10 or newer; upgrade Docker/)
  })

  test('a Docker permission error is reported with a fix', async () => {
    const socket = join(folder, 'closed.sock')
    const server = await oldDocker(socket)
    await chmod(socket, 0)
    await chmod(folder, 0o755)
    const environment = { DOCKER_HOST: `unix://${socket}` }
    // Root bypasses file permissions, so run as nobody.
    const uid = process.getuid?.() === 0 ? { uid: 65_534 } : {}
    const ended = await firedrill(['status', '--world', 'test-closed'], { environment, ...uid })
    server.close()
    assertRefused(ended, /permission denied for Docker at unix:.*; run: sudo usermod -aG docker \$USER/)
  })
})

describe('a closed output pipe', () => {
  async function unread(stream: 'stdout' | 'stderr', ...argv: readonly string[]): Promise<Ended> {
    const child = spawn(process.execPath, [join(checkout, 'src/cli', 'main.ts'), ...argv], {
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    const output = { stdout: '', stderr: '' }
    child.stdout.on('data', (chunk: Buffer) => (output.stdout += chunk.toString()))
    child.stderr.on('data', (chunk: Buffer) => (output.stderr += chunk.toString()))
    child[stream].destroy()
    const [exitCode] = (await once(child, 'close')) as [number | null]
    return { exitCode, ...output }
  }

  test('on stdout is reported on stderr', async () => {
    assertRefused(
      await unread('stdout', 'validate', 'region-loss'),
      /^firedrill: cannot write the result to standard output \(.*EPIPE.*\)$/m,
    )
  })

  test('on stderr does not change the exit code', async () => {
    assert.deepEqual(await unread('stderr', 'validate', 'no-such-one'), { exitCode: 3, stdout: '', stderr: '' })
  })
})
