// A service prints 15 marked secrets and exits during a drill. None may reach a file or the output of a command.
import assert from 'node:assert/strict'
import { globSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { anyMark, markedProject, markedShell } from '#test/fixtures/marked-secrets.ts'
import { firedrill, firedrillWith } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const world = ['--world', testWorldName('secrets')]

function assertNoSecret(text: string, source: string): void {
  assert.deepEqual({ source, leaks: text.split('\n').filter((line) => anyMark.test(line)) }, { source, leaks: [] })
}

async function assertPrints(expected: RegExp, variables: Record<string, string>, ...argv: string[]): Promise<void> {
  const { stdout, stderr } = await firedrillWith(variables, ...argv)
  assert.match(stdout + stderr, expected)
  assertNoSecret(stdout + stderr, argv.join(' '))
}

test('no secret appears in the results or in the output of a command', async (context) => {
  context.after(() => firedrill('down', ...world))
  const folder = writeProject(context, markedProject)
  const [runbook, drills] = [join(folder, 'leak.yaml'), join(folder, 'drills')]
  const topology = ['--topology', join(folder, 'topology.yaml')]
  await assertPrints(/leak/, markedShell, 'validate', runbook, ...topology)
  await assertPrints(/exit # \*{3}/, markedShell, 'run', runbook, ...topology, '--dry-run')
  await assertPrints(/SEED: .\*{3}/, markedShell, 'up', ...topology, '--print-compose')
  const options = [...topology, ...world, '--out', drills, '--yes', '--allow-exec', '--no-dashboard']
  await assertPrints(/report --open/, markedShell, 'run', runbook, ...options)

  // Another shell does not have the variables.
  await assertPrints(/leaked \*{3}/, {}, 'logs', 'app', ...world)
  await assertPrints(/redis1/, {}, 'status', ...world)
  await assertPrints(/Print every secret|report\.html/, {}, 'report', '--out', drills)

  for (const path of globSync(join(drills, '**')))
    if (statSync(path).isFile()) assertNoSecret(readFileSync(path, 'utf8'), path)
  const read = (name: string): string => readFileSync(join(drills, name), 'utf8')
  assert.match(read('latest/logs.ndjson'), /leaked \*{3}/)
  assert.match(read('latest/timeline.ndjson'), /paged \*{3}.*container-died.*\*{3}/s)
  assert.match(read('latest/report.html'), /leaked \*{3}/)
  assert.doesNotMatch(read('latest/report.md') + read('latest/junit.xml'), /leaked/)
  assert.equal(read('.gitignore'), '*\n')
})

test('no secret appears in the error about a service that exits at startup', async (context) => {
  context.after(() => firedrill('down', ...world))
  const options = [
    '--topology',
    join(writeProject(context, markedProject), 'topology.yaml'),
    ...world,
    '--no-dashboard',
  ]
  await assertPrints(/leaked \*{3}/, { ...markedShell, CRASH: 'yes' }, 'up', ...options)
})
