import assert from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import type { Command } from 'commander'
import { firedrillInProcess } from '#test/rigs/in-process.ts'
import { createProgram, listCommands } from './program.ts'

/** Parses a command line without running it, and returns its options. */
async function parseOptions(line: string): Promise<Record<string, unknown>> {
  const program = await createProgram()
  let selected: Command | undefined
  for (const command of program.commands.flatMap((subcommand) => [subcommand, ...subcommand.commands]))
    command.action(() => void (selected = command))
  await program.parseAsync(line.split(' '), { from: 'user' })
  assert.ok(selected, line)
  return selected.optsWithGlobals()
}

for (const [line, expected] of [
  ['--help', /^Start here.*\n {2}init .*\n(.+\n)* {2}run .*region-loss[^]*^ {2}Move the primary.* switchover, /m],
  ['help run', /^Usage: firedrill run [^]*Examples:/],
  ['help fault inject', /^Usage: firedrill fault inject /],
  ['list', /^For a database or a cluster\n +region-loss +Lose the primary region\n[^]*\nFor the built-in/],
  ['list --topology examples/etcd/topology.yaml', /^(?![^]*kafka-loss)For a database or a cluster\n +region-loss /],
  ['list --topology examples/etcd/topology.yaml --all', / region-loss [^]*\nFor another topology\n[^]* kafka-loss +\w/],
  ['list topologies', /^([a-z-]+ +[A-Z].+\n)+$/],
  ['list rules', /^objective\n {2}app-recovery +Once[^]*^ {2}stores-agree +After/m],
  ['list rules rto', /^rto\n[^]*remedy[^]*unknown if/],
  ['list faults', /^power-loss +\w/m],
  ['list faults partition', /^partition: .*\n {2}target /],
  ['run region-loss --topology standard --dry-run --rate 123', /\b123\b/],
] as const)
  void test(`runs "${line}"`, async () => {
    const { exitCode, stdout, stderr } = await firedrillInProcess(...line.split(' '))
    assert.equal(exitCode, 0, stderr)
    assert.match(stdout, expected)
  })

for (const [line, expected] of [
  ['help reprot', /unknown command 'reprot' \(did you mean "report"\?\)/],
  ['list faults partiton', /did you mean "partition"/],
  ['list rules rtoo', /there is no rule "rtoo"/],
  ['list runbooks extra', /takes no argument/],
  ['fault inject powerloss region a', /did you mean "power-loss"/],
  ['report one two', /specify one drill/],
  ['up --build-only --recreate', /cannot be used with/],
  ['up --print-compose --set disks=1GiB', /cannot create real disks/],
  ['status --dashboard --json', /cannot be used with/],
  ['validate region-loss --workload', /--workload takes no runbook/],
  ['switchover', /required option '--to <region>'/],
  ['run region-loss --dry-run --rate 1', /too short to measure at --rate 1\/s.*or set --rate >= 2\/s/],
  ['run region-loss --dry-run --rate 60 --set load.rate=70/s', /--rate conflicts with --set load\.rate=70\/s/],
  ['report --out /no/such/folder', /\/no\/such\/folder/],
  ['report --out=', /Specify a folder/],
  ['run region-loss --out /dev/null/results', /cannot write results to .*--out/],
] as const)
  void test(`rejects "${line}"`, async () => {
    const { exitCode, stderr } = await firedrillInProcess(...line.split(' '))
    assert.equal(exitCode, 3)
    assert.match(stderr, expected)
  })

void test('the help fits on one screen', async () => {
  const { stdout } = await firedrillInProcess('--help')
  assert.ok(stdout.trimEnd().split('\n').length <= 30, stdout)
  // The length of the documentation's path depends on the installation.
  assert.doesNotMatch(stdout.slice(0, stdout.indexOf('Documentation')), /.{81}/)
})

void test('every example in the help parses', async () => {
  for (const line of listCommands().flatMap(({ examples = [] }) => examples)) await parseOptions(line)
})

void test('commands that use drill results accept --out, which defaults to ./drills', async () => {
  for (const line of ['run', 'report']) {
    assert.equal((await parseOptions(line))['out'], resolve('drills'), line)
    assert.equal((await parseOptions(`${line} --out results`))['out'], resolve('results'), line)
  }
})

void test('validate checks every runbook in a folder', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-validate-'))
  assert.match((await firedrillInProcess('validate', folder.path)).stderr, /contains no \.yaml or \.yml files/)
  const runbook = join(folder.path, 'hold.yaml')
  await writeFile(runbook, 'title: Hold\nload: { rate: 20/s }\nmethod: [{ hold: 10s }]\n')
  assert.deepEqual(await firedrillInProcess('validate', folder.path), {
    exitCode: 0,
    stdout: `${runbook} is valid\n`,
    stderr: '',
  })
  const own = await firedrillInProcess('validate', runbook, '--topology', 'examples/etcd/topology.yaml')
  assert.equal(own.exitCode, 0, own.stderr)
  await writeFile(join(folder.path, 'bad.yml'), 'title: [5]\n')
  const { exitCode, stdout, stderr } = await firedrillInProcess('validate', folder.path)
  assert.equal(exitCode, 3)
  assert.equal(stdout, `${runbook} is valid\n`)
  assert.match(stderr, /bad\.yml:1:8: /)
})
