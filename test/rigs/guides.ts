// Follows the tutorials and the guides with the npm tarball, as a user other than root.
import assert from 'node:assert/strict'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, afterEach, before, type TestContext } from 'node:test'
import { applyDiff, exitCodeOf, type GuideStep, missingLines } from '#test/docs/guide.ts'
import { installTarball, prepare } from '#test/rigs/tarball.ts'
import { startWatch } from '#test/rigs/watch-process.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

type Session = ReturnType<typeof startWatch>

interface Reader {
  readonly variables?: Readonly<Record<string, string>>
  /** Does what the page asks for while a command runs. */
  readonly during?: (session: Session) => Promise<void>
}

export const home = mkdtempSync(join(tmpdir(), 'firedrill-guides-'))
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
    .replace(/^firedrill (run|map|record|up|down|validate)\b/, `$& --world ${world}`)
    .replace(/^firedrill watch/, '$& --yes')
  return startWatch(['env', ...asNobody, 'bash', '-c', line], { cwd, env })
}

async function giveToUser(path: string): Promise<void> {
  if (isRoot) await prepare('chown', '-R', 'nobody:nogroup', path)
}

export const read = (page: string): string => readFileSync(join(installed, 'docs', page), 'utf8')

export async function follow(
  context: TestContext,
  steps: readonly GuideStep[],
  folder: string,
  reader: Reader = {},
): Promise<void> {
  assert.ok(steps.some((step) => step.kind === 'command' && /^firedrill (run|map|watch)/.test(step.command)))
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

/** The user's files by path, which no command may change. A search adds to the topology. */
function projectFiles(folder: string): ReadonlyMap<string, string> {
  const paths = globSync(['.env', '**/*'], { cwd: folder, exclude: ['drills', 'results', 'firedrill.yaml'] })
  const files = paths.filter((path) => statSync(join(folder, path)).isFile())
  return new Map(files.map((path) => [path, readFileSync(join(folder, path), 'utf8')]))
}

/** Registers the hooks that install the package and clean up. */
export function setUpGuides(): void {
  before(async () => {
    await installTarball(home)
    cpSync(join(installed, 'examples'), join(home, 'examples'), { recursive: true })
    await giveToUser(home)
  })

  afterEach(() => start('firedrill down', home).exitCode)
  // A background process may still write there while it exits.
  after(() => rmSync(home, { recursive: true, maxRetries: 5 }))
}
