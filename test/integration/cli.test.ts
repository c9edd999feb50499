// Exit codes and error messages for invalid command lines.
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { shippedTopologies } from '#runbook/topology-file.ts'
import { checkout } from '#world/host/checkout.ts'
import { run } from '#world/host/child-process.ts'
import { firedrillInProcess as firedrill } from '../rigs/in-process.ts'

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
