// Exit codes and error messages for invalid command lines.
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'
import { runProcess } from '#util/child-process.ts'
import { createProgram } from '#cli/program.ts'
import { lintRoles } from '#test/rigs/firedrill.ts'
import { firedrillInProcess as firedrill } from '../rigs/in-process.ts'

test('every command has its own help', async () => {
  for (const command of (await createProgram()).commands.map((known) => known.name())) {
    const { exitCode, stdout } = await firedrill(command, '--help')
    assert.equal(exitCode, 0, command)
    assert.match(stdout, new RegExp(`^Usage: firedrill ${command}`), command)
  }
})

const badInputs: readonly (readonly [readonly string[], RegExp])[] = [
  [['validate', '--pattern'], /unknown option '--pattern'.*see: \.\/firedrill validate --help/],
  [['bild'], /unknown command 'bild'.*see: \.\/firedrill --help/],
  [['up', '--wrld', 'x'], /unknown option '--wrld'/],
  [['up', '--set', 'topology.commit=maybe'], /commit: expected .*quorum/],
  [['up', '--set', 'topology.home=d'], /home: expected one of a, b, c, found "d"/],
  [['up', '--set', 'max-loss=soon'], /max-loss/],
  [['up', '--set', 'colour=red'], /colour/],
  [['up', '--world', '../other'], /--world: invalid world name "\.\.\/other"/],
  [['down', '--world', ''], /--world: invalid world name ""/],
  // An empty value, as from an unset shell variable, must not select the default.
  [['up', '--print-compose', '--topology', ''], /--topology: "" was not found\. Use one of .*standard/],
  [['up', '--print-compose', '--set', 'app='], /app: expected the name of an image.* found ""/],
  [['validate', 'region-loss', '--set', 'topology.app='], /app: expected the name of an image.* found ""/],
  [['up', '--print-compose', '--set', 'app=x@'], /app: expected the name of an image/],
  [['up', '--print-compose', '--set', 'regions[1]=d'], /--set must be key=value with a topology key/],
  [['validate', '--topology', 'standard', '--set', 'commit=maybe'], /commit: expected .*quorum/],
  [['up', '--world', 'nobody-has-this-one', '--set', 'app=never-built'], /the app image never-built does not exist/],
  [['logs', 'postgres.d'], /unknown target "postgres\.d"; use one of wan, .*app\.a/],
  [['logs', 'postgres'], /ambiguous target "postgres"; use one of postgres\.a, postgres\.b/],
  [['connect', 'app.a:http'], /the port must be an integer/],
  [['connect', 'mysql.a'], /unknown target/],
  [['logs'], /missing required argument 'target'/],
  [['run', 'no-such-runbook'], /no-such-runbook/],
  [['run', 'region-loss', '--dry-run', '--json'], /--dry-run cannot be combined with --json/],
  [['init', ''], /the folder name is empty/],
  [['validate', '/nonexistent.yaml'], /nonexistent/],
  [['\u001b]0;title\u0007'], /unknown command '\\u001b\]0;title\\u0007'/],
  [['status', '--world', 'nobody-has-this-one'], /world nobody-has-this-one is not up.*\.\/firedrill up/],
  [['status', '--dashboard', '--world', 'nobody-has-this-one'], /world nobody-has-this-one is not up/],
  [['report', 'no-such-drill'], /no-such-drill/],
  [['list', 'faults', 'luck'], /unknown fault kind "luck".*list faults/],
  [['fault', 'inject', 'luck', 'region', 'a'], /unknown fault kind "luck".*list faults/],
  [['fault', 'inject', 'disk-slow', 'postgres.a'], /disk-slow is not supported: .*privileged container/],
  [['list', 'faults', 'disk-read-only'], /disk-read-only is not supported: .*privileged/],
  [
    ['fault', 'inject', 'region-freeze', 'region', 'd'],
    /target: expected "region X" where X is one of a, b, c, found "region d"/,
  ],
  [['fault', 'inject', 'region-freeze', 'region', 'a', '--for', '2h'], /for: expected at most 1h/],
  [
    ['fault', 'inject', 'link-degrade', 'all', '--set', 'loss=much'],
    /loss: expected a fraction from 0 to 1, such as 0.05, found "much"/,
  ],
  [['fault', 'inject', 'partition', 'a,b|b,c'], /target: expected .*found .*b/],
  [
    ['fault', 'inject', 'link-degrade', 'a -> b'],
    /expected at least one of delay, jitter, loss, reorder, bandwidth, found none/,
  ],
  [['fault', 'inject', 'link-degrade', 'all', '--set', 'lost=1'], /lost: expected .* found the key "lost"/],
  [['fault', 'inject', 'link-degrade', 'all', '--set', 'id=x'], /invalid --set "id=x"; use key=value/],
  [['fault', 'heal', 'cut-1', '--job', 'ci'], /specify either the fault cut-1 or --job, not both/],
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

test('lint-roles rejects a missing file or world', async () => {
  for (const [argv, expected] of [
    [['/nonexistent.yml'], /nonexistent\.yml: cannot read the file/],
    [['--world', 'nobody-has-this-one'], /world nobody-has-this-one is not up/],
  ] as const) {
    const { exitCode, stderr } = await lintRoles(...argv)
    assert.equal(exitCode, 3)
    assert.match(stderr, expected)
  }
})

test('lint-roles rejects, in one line, a compose file that would exhaust memory or time', async (context) => {
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-lint-'))
  context.after(() => rm(folder, { recursive: true }))
  const doubled = Array.from({ length: 30 }, (_, at) => `x${at + 1}: &x${at + 1} { <<: [*x${at}, *x${at}] }`)
  const nasty: readonly (readonly [string, RegExp])[] = [
    ['services: { s: &a { <<: *a } }', /nasty\.yml:1:\d+: the alias \*a is circular/],
    [
      `x0: &x0 { a: b }\n${doubled.join('\n')}\nservices: { s: *x30 }`,
      /nasty\.yml:1:1: the aliases expand to too much data/,
    ],
    ['x'.repeat(300_000), /nasty\.yml: the file is too large; the limit for a compose file is 256 KiB/],
    ['services: [', /nasty\.yml:1:\d+: invalid YAML/],
  ]
  const file = join(folder, 'nasty.yml')
  for (const [text, expected] of nasty) {
    await writeFile(file, text)
    const { exitCode, stderr } = await lintRoles(file)
    assert.equal(exitCode, 3, stderr)
    assert.match(stderr, expected)
    assert.equal(stderr.trim().split('\n').length, 1, stderr)
  }
  assert.match((await lintRoles('/dev/zero')).stderr, /the file is too large; the limit for a compose file is 256 KiB/)
})

test('an unreachable Docker daemon is reported with a fix', async () => {
  const ended = await runProcess([process.execPath, join(checkout, 'src/cli', 'main.ts'), 'status'], {
    environment: { ...process.env, DOCKER_HOST: 'unix:///nonexistent/docker.sock' },
  })
  assert.equal(ended.exitCode, 3)
  assert.match(ended.stderr, /Docker at unix:\/\/\/nonexistent\/docker\.sock .* is not responding: .*ENOENT.*; /)
})

test("the launcher passes on the heap's size, and no other option of Node", async () => {
  const environment = { ...process.env, NODE_OPTIONS: '--max-old-space-size=512 --require nothing' }
  const argv = [join(checkout, 'firedrill'), 'validate', 'region-loss', '--set', 'method[0].hold=10h'] as const
  const { stdout, stderr } = await runProcess(argv, { environment })
  assert.match(stdout + stderr, /limits a drill to [23]\d\d,\d{3}\./)
})
