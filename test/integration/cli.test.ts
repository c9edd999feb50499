// The front door as a process: exit codes and one clear line for bad input; the import rules of the checkout.
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { shippedTopologies } from '#runbook/topology-file.ts'
import { checkout } from '#world/host/checkout.ts'
import { type Ended, run } from '#world/host/child-process.ts'

const firedrill = async (...argv: readonly string[]): Promise<Ended> =>
  run([process.execPath, join(checkout, 'cli', 'main.ts'), ...argv])

const commands = [
  'doctor',
  'build',
  'up',
  'status',
  'logs',
  'connect',
  'init',
  'validate',
  'lint',
  'run',
  'chaos',
  'dashboard',
  'heal',
  'failover',
  'failback',
  'backup',
  'down',
  'advise',
  'report',
  'metrics',
  'bench',
  'fuzz',
  'soak',
  'test',
]

test('every command has a help of its own', async () => {
  for (const command of commands) {
    const { exitCode, stdout } = await firedrill(command, '--help')
    assert.equal(exitCode, 0, command)
    assert.match(stdout, new RegExp(`^Usage: firedrill ${command}`), command)
  }
})

const badInputs: readonly (readonly [readonly string[], RegExp])[] = [
  [['validate', '--pattern'], /unknown option '--pattern'.*see: \.\/firedrill validate --help/],
  [['bild'], /unknown command 'bild'.*see: \.\/firedrill --help/],
  [['up', '--wrld', 'x'], /unknown option '--wrld'/],
  [['up', '--commit', 'maybe'], /--commit <mode>.*quorum, async/],
  [['up', '--home', 'd'], /home: expected one of a, b, c, found "d"/],
  [['up', '--set', 'max-loss=soon'], /max-loss/],
  [['up', '--set', 'colour=red'], /colour/],
  [['up', '--world', '../other'], /--world: expected a world's name .* found "\.\.\/other"/],
  [['down', '--world', ''], /--world: expected a world's name .* found ""/],
  // What a variable that is not set leaves must not mean the default.
  [['compose', '--topology', ''], /--topology: expected one of .* found ""/],
  [['compose', '--set', 'app='], /app: expected the name of an image.* found ""/],
  [['validate', 'region-loss', '--set', 'topology.app='], /app: expected the name of an image.* found ""/],
  [['compose', '--set', 'app=x@'], /app: expected the name of an image/],
  [['compose', '--set', 'regions[1]=d'], /--set: expected key=value with a key of the topology/],
  [['validate', '--topology', 'standard', '--set', 'commit=maybe'], /commit: expected .*quorum/],
  [['up', '--world', 'nobody-has-this-one', '--dry-run', '--set', 'app=never-built'], /expected the image never-built/],
  [['logs', 'postgres.d'], /unknown target "postgres\.d"; expected one of wan, app\.a/],
  [['connect', 'mysql.a'], /unknown target/],
  [['logs'], /missing required argument 'target'/],
  [['run', 'no-such-runbook'], /no-such-runbook/],
  [['run', 'region-loss', '--otlp', 'collector'], /--otlp: expected an address such as .* saw "collector"/],
  [['run', 'region-loss', '--dry-run', '--json'], /expected --dry-run or --json, saw both/],
  [['init', ''], /expected a folder, saw ""/],
  [['validate', '/nonexistent.yaml'], /nonexistent/],
  [['lint', '/nonexistent.yml'], /nonexistent\.yml: expected a readable YAML file/],
  [['lint', '--world', 'nobody-has-this-one'], /world nobody-has-this-one is not up/],
  [['bench', 'luck'], /bench|kind/],
  [['fuzz', '--runs', '0'], /--runs: expected a whole number from 1 to 10000, saw "0"/],
  [['fuzz', '--seed', 'luck'], /--seed: expected a whole number from 0 to 2147483647, saw "luck"/],
  [['fuzz', '--seed', ''], /--seed: expected a whole number from 0 to 2147483647, saw ""/],
  [['\u001b]0;title\u0007'], /unknown command '\\u001b\]0;title\\u0007'/],
  [['fuzz', '--only', '1.5'], /--only: expected a whole number from 1 to 10000, saw "1\.5"/],
  [['fuzz', '--commit', 'maybe'], /--commit <mode>.*quorum, async/],
  [['fuzz', '--world', '...'], /--world: expected a world's name .* found "\.\.\."/],
  [['status', '--world', 'nobody-has-this-one'], /world nobody-has-this-one is not up.*\.\/firedrill up/],
  [['dashboard', '--world', 'nobody-has-this-one'], /world nobody-has-this-one is not up/],
  [['report', 'no-such-drill'], /no-such-drill/],
  [['chaos', 'list', 'luck'], /expected a kind of power-loss, .* saw "luck"/],
  [['chaos', 'inject', 'luck', 'region', 'a'], /expected a kind of power-loss, /],
  [['chaos', 'inject', 'disk-slow', 'postgres.a'], /disk-slow is not offered: .*block device/],
  [['chaos', 'list', 'disk-read-only'], /disk-read-only is not offered: .*privileged/],
  [
    ['chaos', 'inject', 'region-freeze', 'region', 'd'],
    /target: expected "region X" with X one of a, b, c, found "region d"/,
  ],
  [['chaos', 'inject', 'region-freeze', 'region', 'a', '--for', '2h'], /for: expected at most 1h/],
  [
    ['chaos', 'inject', 'link-degrade', 'all', '--set', 'loss=much'],
    /loss: expected a share from 0 to 1, such as 0.05, found "much"/,
  ],
  [['chaos', 'inject', 'partition', 'a,b|b,c'], /target: expected .*found .*b/],
  [
    ['chaos', 'inject', 'link-degrade', 'a -> b'],
    /expected at least one of delay, jitter, loss, reorder, bandwidth, found none/,
  ],
  [['chaos', 'inject', 'link-degrade', 'all', '--set', 'lost=1'], /lost: expected a key of .* found the key "lost"/],
  [['chaos', 'inject', 'link-degrade', 'all', '--set', 'id=x'], /--set: expected key=value/],
  [['chaos', 'status', '--world', 'nobody-has-this-one'], /world nobody-has-this-one is not up.*\.\/firedrill up/],
  [['heal', 'cut-1', '--all'], /expected the fault cut-1 or --all, saw both/],
  [['bench', 'guard', '--kind', 'luck'], /--kind: expected one of power-loss, .* saw "luck"/],
]

for (const [argv, expected] of badInputs) {
  test(`firedrill ${argv.join(' ')}: one clear line and exit code 3`, async () => {
    const { exitCode, stdout, stderr } = await firedrill(...argv)
    assert.equal(exitCode, 3, stderr)
    assert.equal(stdout, '')
    assert.match(stderr, expected)
    assert.equal(stderr.trim().split('\n').length, 1, stderr)
  })
}

test('up --dry-run tells which world was asked for', async () => {
  const { stdout } = await firedrill('up', '--world', 'nobody-has-this-one', '--dry-run', '--pattern', 'cold-standby')
  assert.match(stdout, /it would be made\nasked for: .*pattern cold-standby.*commit async/)
})

test('run --all takes every topology that ships, and names the runbooks that it leaves out', async () => {
  for (const name of await shippedTopologies()) {
    const { exitCode, stderr } = await firedrill('run', '--all', '--dry-run', '--topology', name)
    assert.equal(exitCode, 0, stderr)
    assert.match(stderr, /left out, since they are for another topology: /)
  }
})

test('a compose file that would fill the memory, or take for ever, is refused by lint in one line', async (context) => {
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-lint-'))
  context.after(() => rm(folder, { recursive: true }))
  const doubled = Array.from({ length: 30 }, (_, at) => `x${at + 1}: &x${at + 1} { <<: [*x${at}, *x${at}] }`)
  const nasty: readonly (readonly [string, RegExp])[] = [
    ['services: { s: &a { <<: *a } }', /nasty\.yml:1:\d+: expected no value inside itself/],
    [
      `x0: &x0 { a: b }\n${doubled.join('\n')}\nservices: { s: *x30 }`,
      /nasty\.yml:1:1: expected a compose file of some/,
    ],
    ['x'.repeat(300_000), /nasty\.yml: expected a compose file of at most 256 KiB/],
    ['services: [', /nasty\.yml:1:\d+: expected YAML/],
  ]
  const file = join(folder, 'nasty.yml')
  for (const [text, expected] of nasty) {
    await writeFile(file, text)
    const { exitCode, stderr } = await firedrill('lint', file)
    assert.equal(exitCode, 3, stderr)
    assert.match(stderr, expected)
    assert.equal(stderr.trim().split('\n').length, 1, stderr)
  }
  assert.match((await firedrill('lint', '/dev/zero')).stderr, /expected a compose file of at most 256 KiB/)
})

test('Docker that does not answer is named with what mends it', async () => {
  const ended = await run([process.execPath, join(checkout, 'cli', 'main.ts'), 'status'], {
    environment: { ...process.env, DOCKER_HOST: 'unix:///nonexistent/docker.sock' },
  })
  assert.equal(ended.exitCode, 3)
  assert.match(ended.stderr, /Docker at unix:\/\/\/nonexistent\/docker\.sock .* does not answer; /)
})

/** Each folder, a line that must not be in it, and the rule that says so. */
const forbidden: readonly (readonly [string, string, string?])[] = [
  ['protocol', "import '#runtime/clock.ts'"],
  ['runtime', "import '#services/wan/tun.ts'"],
  ['services', "import '#world/host/checkout.ts'"],
  ['orchestrator', "import '#drill/run-drill.ts'"],
  ['orchestrator/controller/core', "import 'node:fs'"],
  ['services/gate/core', "import '#runtime/clock.ts'"],
  ['world', "import '#orchestrator/controller/core/step.ts'"],
  ['chaos', "import 'dockerode'"],
  ['runbook', "import '#measure/measure.ts'"],
  ['measure', "import '#drill/run-drill.ts'"],
  ['report', "import '#drill/run-drill.ts'"],
  ['drill', "import '#services/gate/app.ts'"],
  ['lab', "import '#observe/dashboard/server.ts'"],
  ['observe', "import '../../lab/bench/run-bench.ts'"],
  ['cli', "import '#services/gate/app.ts'"],
  ['orchestrator/agent/core', "import 'node:fs/promises'"],
  ['orchestrator/controller/core', "import '#orchestrator/controller/calls.ts'"],
  ['orchestrator/controller/core', "import '../../calls.ts'"],
  ['services/bridge/core', "import '../../copier.ts'"],
  ['simulation', "import '#orchestrator/agent/node.ts'"],
  ['world', "import '../../chaos/heal.ts'"],
  ['services', "import '#world/host/checkout.ts'"],
  ...['runtime', 'services', 'orchestrator', 'chaos', 'world', 'measure', 'drill', 'cli'].map(
    (folder) => [folder, 'export const deadline = Date.now() + 1000', 'no-restricted-properties'] as const,
  ),
  ...['services', 'orchestrator', 'world', 'drill', 'cli'].map(
    (folder) =>
      [
        folder,
        `import type { Region } from '#protocol/sites.ts'\nexport const region: Region = 'a'`,
        'TS2322',
      ] as const,
  ),
]

test('an import against the direction of the folders, a wait by wall time, or a region that is no data, is caught by the linter', async (context) => {
  const planted = forbidden.map(([folder, line, rule = 'no-restricted-imports'], index) => {
    return { folder: join(folder, 'planted-by-a-test'), line, rule, index }
  })
  context.after(async () =>
    Promise.all(planted.map(async ({ folder }) => rm(join(checkout, folder), { recursive: true, force: true }))),
  )
  for (const { folder, line, index } of planted) {
    await mkdir(join(checkout, folder), { recursive: true })
    await writeFile(join(checkout, folder, `planted-${index}.ts`), `${line}\n`)
  }
  const linter = join(checkout, 'node_modules', '.bin', 'oxlint')
  const folders = new Set(planted.map(({ folder }) => folder))
  const { exitCode, stdout } = await run([linter, '--type-aware', '--type-check', '--format=unix', ...folders], {
    cwd: checkout,
  })
  assert.notEqual(exitCode, 0)
  for (const { folder, line, rule, index } of planted)
    assert.match(stdout, new RegExp(`${folder}/planted-${index}\\.ts.*${rule}`), line)
})
