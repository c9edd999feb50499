// Follows the tutorials and the guides with the npm tarball, as a user other than root.
import assert from 'node:assert/strict'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, afterEach, before, test, type TestContext } from 'node:test'
import { applyDiff, codeBlocks, exitCodeOf, type GuideStep, missingLines, stepsOf } from '#test/guide.ts'
import { startPostgresPair } from '#test/rigs/postgres-pair.ts'
import { installTarball, prepare } from '#test/rigs/tarball.ts'
import { startWatch } from '#test/rigs/watch-process.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

type Session = ReturnType<typeof startWatch>

interface Reader {
  readonly variables?: Readonly<Record<string, string>>
  /** Does what the page asks for while a command runs. */
  readonly during?: (session: Session) => Promise<void>
}

const home = mkdtempSync(join(tmpdir(), 'firedrill-guides-'))
const installed = join(home, 'lib/node_modules/firedrill')
const world = testWorldName('guides')
const isRoot = process.getuid?.() === 0

function start(command: string, cwd: string, variables: Reader['variables'] = {}): Session {
  const dockerGroup = statSync('/var/run/docker.sock').gid
  const asNobody = isRoot ? ['setpriv', '--reuid=nobody', '--regid=nogroup', `--groups=${dockerGroup}`] : []
  const inherited = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(XDG|npm)_/.test(name)))
  const env = {
    ...inherited,
    ...variables,
    HOME: home,
    npm_config_prefix: home,
    PATH: `${home}/bin:${process.env['PATH']}`,
  }
  // The test has its own world, and no terminal to confirm a watch in.
  const line = command
    .replace(/^firedrill (run|up|down|try-workload)\b/, `$& --world ${world}`)
    .replace(/^firedrill watch/, '$& --yes')
  return startWatch(['env', ...asNobody, 'bash', '-c', line], { cwd, env })
}

async function giveToUser(path: string): Promise<void> {
  if (isRoot) await prepare('chown', '-R', 'nobody:nogroup', path)
}

const read = (page: string): string => readFileSync(join(installed, 'docs', page), 'utf8')

async function follow(
  context: TestContext,
  steps: readonly GuideStep[],
  folder: string,
  reader: Reader = {},
): Promise<void> {
  assert.ok(steps.some((step) => step.kind === 'command' && /^firedrill (run|watch)/.test(step.command)))
  const missing: string[] = []
  let cwd = join(home, folder)
  mkdirSync(cwd, { recursive: true })
  for (const step of steps) {
    await giveToUser(cwd)
    if (step.kind !== 'command') {
      const path = join(cwd, step.path)
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, step.kind === 'diff' ? applyDiff(readFileSync(path, 'utf8'), step.text) : step.text)
      continue
    }
    const changesFolder = step.command.startsWith('cd ')
    const filesBefore = projectFiles(cwd)
    using session = start(changesFolder ? `${step.command} && pwd` : step.command, cwd, reader.variables)
    await reader.during?.(session)
    const exitCode = await session.exitCode
    const transcript = `$ ${step.command}\n${session.output()}`
    context.diagnostic(transcript)
    assert.equal(exitCode, exitCodeOf(step.output), transcript)
    missing.push(...missingLines(step.output, session.output()))
    for (const [path, text] of filesBefore) assert.equal(readFileSync(join(cwd, path), 'utf8'), text, path)
    if (changesFolder) cwd = session.output().trim()
  }
  assert.deepEqual(missing, [])
}

/** The user's files by path, which no command may change. */
function projectFiles(folder: string): ReadonlyMap<string, string> {
  const paths = globSync(['.env', '**/*'], { cwd: folder, exclude: ['drills', 'results'] })
  const files = paths.filter((path) => statSync(join(folder, path)).isFile())
  return new Map(files.map((path) => [path, readFileSync(join(folder, path), 'utf8')]))
}

before(async () => {
  await installTarball(home)
  cpSync(join(installed, 'examples'), join(home, 'examples'), { recursive: true })
  await giveToUser(home)
})

afterEach(() => start('firedrill down', home).exitCode)
after(() => rmSync(home, { recursive: true }))

void test('the tutorial', (context) => follow(context, stepsOf(read('tutorial.md')), 'anywhere'))
void test('your app', (context) => follow(context, stepsOf(read('how-to/your-app.md')), 'examples/apps/sqlalchemy'))
void test('your cluster', (context) => follow(context, stepsOf(read('how-to/your-cluster.md')), 'examples/sentinel'))
void test('your backups', (context) =>
  follow(context, stepsOf(read('how-to/your-backups.md')), 'examples/backups/pg-dump'))
void test('lose a region', (context) => follow(context, stepsOf(read('learn/lose-a-region.md')), 'empty'))

void test('CI, in the project of the backup guide', async (context) => {
  const files = stepsOf(read('how-to/your-backups.md')).filter(({ kind }) => kind === 'file')
  const commands = codeBlocks(read('how-to/ci.md'))
    .flatMap(({ language, text }) => (language === 'sh' ? (text.match(/^firedrill .*/gm) ?? []) : []))
    .map((command): GuideStep => ({ kind: 'command', command, output: [] }))
  await follow(context, [...files, ...commands], 'examples/backups/pg-dump')
  assert.match(readFileSync(join(home, 'examples/backups/pg-dump/results/junit.xml'), 'utf8'), /failures="0"/)
})

void test('a real environment', async (context) => {
  await using pair = await startPostgresPair()
  await follow(context, stepsOf(read('how-to/real-environment.md')), 'real', {
    variables: { DATABASE_URL: pair.url() },
    async during(watch) {
      await watch.untilPrinted(/watching/)
      await watch.untilAcked(100)
      await pair.run('pg_ctl -D primary stop -m fast')
      await watch.untilPrinted(/DOWN/)
      await pair.run('pg_ctl -D standby promote')
      await watch.untilAcked(100)
      watch.child.kill('SIGINT')
    },
  })
})
