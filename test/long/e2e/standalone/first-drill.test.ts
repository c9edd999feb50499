// Follows docs/tutorial.md with the npm tarball, as a user other than root.
import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { after, before, test } from 'node:test'
import { type Journal, journal as journalShape } from '#protocol/journal.ts'
import { runProcess } from '#runtime/child-process.ts'
import { installTarball, prepare } from '#test/rigs/tarball.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const home = mkdtempSync(join(tmpdir(), 'firedrill-first-'))
const project = join(home, 'apps/node-postgres')
const world = testWorldName('first')
const isRoot = process.getuid?.() === 0

/** Runs the installed command in the project, asserts its exit code and returns its output. */
async function firedrill(expectedExitCode: number, ...argv: string[]): Promise<string> {
  const dockerGroup = statSync('/var/run/docker.sock').gid
  const asNobody = isRoot ? ['setpriv', '--reuid=nobody', '--regid=nogroup', `--groups=${dockerGroup}`] : []
  const inherited = Object.entries(process.env).filter(([name]) => !/^(XDG|npm)_/.test(name))
  const { exitCode, stdout, stderr } = await runProcess(['env', ...asNobody, 'firedrill', ...argv], {
    cwd: project,
    environment: { ...Object.fromEntries(inherited), HOME: home, PATH: `${home}/bin:${process.env['PATH']}` },
  })
  assert.equal(exitCode, expectedExitCode, stdout + stderr)
  return stdout
}

/** Returns the contents of the project's files by path, except for the results. */
function projectFiles(): ReadonlyMap<string, string> {
  const paths = readdirSync(project, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map(({ parentPath, name }) => relative(project, join(parentPath, name)))
    .filter((path) => !path.startsWith('drills/'))
  return new Map(paths.map((path) => [path, readFileSync(join(project, path), 'utf8')]))
}

function latestJournal(): Journal {
  return journalShape.parse(JSON.parse(readFileSync(join(project, 'drills/latest/journal.json'), 'utf8')))
}

function resultsByMode({ tables }: Journal): unknown {
  return Object.fromEntries(tables?.find(({ title }) => title === 'Emulated failover')?.rows ?? [])
}

before(async () => {
  await installTarball(home)
  cpSync(join(home, 'lib/node_modules/firedrill/examples/apps'), join(home, 'apps'), { recursive: true })
  if (isRoot) await prepare('chown', '-R', 'nobody:nogroup', home)
})

after(async () => {
  await firedrill(0, 'down', '--world', world)
  rmSync(home, { recursive: true })
})

void test('init and run find the defects of an app without any edit, and change none of its files', async (context) => {
  const original = projectFiles()
  await firedrill(0, 'init')
  context.diagnostic(await firedrill(1, 'run', '--world', world))
  assert.deepEqual(resultsByMode(latestJournal()), {
    reset: 'missed',
    silent: 'missed',
    'read-only': 'not tested',
    'new-address': 'missed',
  })
  assert.match(readFileSync(join(project, 'drills/latest/report.html'), 'utf8'), /failover was emulated/)

  const files = new Map(projectFiles())
  for (const created of ['firedrill.yaml', 'gamedays/database-failover.yaml', '.github/workflows/firedrill.yml'])
    assert.ok(files.delete(created), created)
  assert.deepEqual(files, original)
})

void test('with the fix and a write request, the app passes all four modes', async (context) => {
  writeFileSync(join(project, 'pool.cjs'), readFileSync(join(project, 'fixed/pool.cjs')))
  const topology = join(project, 'firedrill.yaml')
  const requests = "  write: { put: 'http://app:8080/notes/{key}' }\n  read: { get: 'http://app:8080/notes/{key}' }"
  writeFileSync(topology, readFileSync(topology, 'utf8').replace(/^ {2}check:.*(\n {4}.*)*/m, requests))
  assert.match(await firedrill(0, 'try-workload', '--world', world), /PUT .*\/notes\//)
  context.diagnostic(await firedrill(0, 'run', '--world', world))
  assert.deepEqual(resultsByMode(latestJournal()), {
    reset: 'met',
    silent: 'met',
    'read-only': 'met',
    'new-address': 'met',
  })
})
