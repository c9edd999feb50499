// Installs the working tree from a git URL with the real npm, as a user and as the generated workflow do.
import assert from 'node:assert/strict'
import {
  chmodSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { fillWorkflow } from '#compose/init/workflow.ts'
import { runProcess } from '#util/child-process.ts'
import { checkout, npmCommand } from '#world/host/checkout.ts'

const folder = mkdtempSync(join(tmpdir(), 'firedrill-git-install-'))
const repository = join(folder, 'firedrill.git')
const url = `git+file://${repository}`

async function run(argv: readonly [string, ...string[]], cwd = folder, variables = {}): Promise<string> {
  const environment = { ...process.env, XDG_CACHE_HOME: folder, ...variables }
  const { exitCode, stdout, stderr } = await runProcess(argv, { cwd, environment, timeoutMs: 600_000 })
  assert.equal(exitCode, 0, stderr)
  return stdout
}

before(async () => {
  await run(['git', 'init', '--bare', repository])
  const git = ['git', `--git-dir=${repository}`, `--work-tree=${checkout}`] as const
  await run([...git, 'add', '--all', '--', '.', ':!test/corpus'], checkout)
  await run([...git, '-c', 'user.name=Test', '-c', 'user.email=test@example.test', 'commit', '--message=Test'])
})
after(() => rmSync(folder, { recursive: true }))

test("a global installation works, and is built in the user's cache if it belongs to somebody else", async () => {
  const prefix = join(folder, 'prefix')
  const installed = join(prefix, 'lib/node_modules/firedrill')
  const validate = [join(prefix, 'bin/firedrill'), 'validate', 'region-loss'] as const
  await run([...npmCommand, 'install', '--global', '--prefix', prefix, url])
  assert.match(await run(validate), /is valid/)
  rmSync(join(installed, 'dist'), { recursive: true })

  // Only root can give the folder away, and only other users are stopped by its mode.
  const isRoot = process.getuid?.() === 0
  await run(isRoot ? ['chown', '54321', installed] : ['chmod', 'u-w', installed])
  const outputs = await Promise.all([run(validate), run(validate)]).finally(() => chmodSync(installed, 0o755))
  for (const output of outputs) assert.match(output, /is valid/)
  assert.equal(existsSync(join(installed, 'dist')), false)
  assert.equal(globSync('firedrill/builds/*', { cwd: folder }).length, 1)
})

test("the generated workflow installs the action without the app's tools, and adds only a link", async () => {
  const [workspace, temporary] = [join(folder, 'workspace'), join(folder, 'runner')]
  mkdirSync(workspace)
  mkdirSync(temporary)
  writeFileSync(join(workspace, 'package.json'), 'not JSON')
  writeFileSync(join(workspace, '.npmrc'), 'dry-run=true\n')
  const template = readFileSync(join(checkout, 'src/compose/init/templates/workflow.yml'), 'utf8')
  const [, install, drill] = parse(fillWorkflow(template, url, { drill: 'region-loss' })).jobs.drill.steps
  assert.equal(install['working-directory'], '${{ runner.temp }}')
  const runner = { GITHUB_WORKSPACE: workspace, RUNNER_ARCH: process.arch.toUpperCase(), ...install.env }
  await run(['bash', '-ec', install.run], temporary, runner)
  assert.deepEqual(readdirSync(workspace).toSorted(), ['.github', '.npmrc', 'package.json'])

  const action = join(workspace, drill.uses)
  assert.ok(existsSync(join(action, 'action.yml')))
  const step = { GITHUB_ACTION_PATH: action, PATH: '/usr/bin:/bin' }
  const validate = [join(action, 'src/packaging/action-firedrill.sh'), 'validate', 'region-loss'] as const
  assert.match(await run(validate, workspace, step), /is valid/)
})
