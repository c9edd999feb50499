// Drills apps that behave differently in a new container than in a restarted one.
import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { loadHostConfig } from '#util/config.ts'
import { findCompose } from '#world/docker/compose.ts'

const fixtures = 'test/fixtures/replacement'
const compose = await findCompose(loadHostConfig())
const lacksHooks = 'version' in compose && compose.version.startsWith('1.') && 'hooks require Compose 2'

function openApp(context: TestContext, app: string) {
  const world = testWorldName('replacement')
  const folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-replacement-'))
  context.after(async () => {
    await firedrill('down', '--world', world)
    folder.remove()
  })
  const options = ['--world', world, '--topology', `${fixtures}/${app}.yaml`, '--out', folder.path, '--no-dashboard']
  const run = async (expectedExitCode: number, runbook: string): Promise<void> => {
    const { exitCode, stdout, stderr } = await firedrill('run', runbook, ...options)
    context.diagnostic(stdout)
    assert.equal(exitCode, expectedExitCode, stderr + stdout)
  }
  const readCase = (file: string): string => readFileSync(join(folder.path, 'latest/cases/replace-app', file), 'utf8')
  return { run, readCase }
}

test('an app fails if it needs a file that its first start wrote to the container', async (context) => {
  const { run, readCase } = openApp(context, 'installs')
  await run(1, 'container-replacement')
  assert.match(readCase('logs.ndjson'), /settings: No such file/)
})

test('an app passes if its pre_stop hook leaves a file in the container', { skip: lacksHooks }, async (context) => {
  const { run, readCase } = openApp(context, 'drains')
  await run(0, 'container-replacement')
  assert.match(readCase('journal.json'), /continued after a pre_stop hook of app.local exited with code 7/)
  // Only the container that was removed can have served before the new one listened.
  assert.match(readCase('logs.ndjson'), /"served".*"listening"/s)
  await run(0, `${fixtures}/rollout.yaml`)
})
