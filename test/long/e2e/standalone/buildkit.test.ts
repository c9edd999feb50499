// Starts compose files that need BuildKit, with Compose 5, which the test downloads.
import assert from 'node:assert/strict'
import { cpSync, mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test, type TestContext } from 'node:test'
import { journal } from '#test/fixtures/journal-schema.ts'
import type { Target } from '#schema/topology/service.ts'
import { optOutLabels } from '#schema/world/labels.ts'
import { cliEntryPoint, firedrill, firedrillWith } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { runProcess } from '#util/child-process.ts'
import { loadHostConfig } from '#util/config.ts'
import { findCompose } from '#world/docker/compose.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { containersOf } from '#world/docker/world-containers.ts'
import { checkout } from '#world/host/checkout.ts'
import { imageId } from '#world/images/base.ts'
import { buildImages } from '#world/images/build-images.ts'

const config = loadHostConfig()
const engine = await requireEngine(config)
const { docker } = engine
const firstWithNamedContexts = 23
const tooOld =
  Number.parseInt((await docker.version()).Version) < firstWithNamedContexts &&
  `requires Docker ${firstWithNamedContexts} with Compose 2 and buildx; use test/rigs/engine.sh`
const skip = tooOld || (process.arch !== 'x64' && 'the download of Compose 5 is an x86-64 program')

const dockerConfig = mkdtempDisposableSync(join(tmpdir(), 'firedrill-compose-5-'))
after(() => dockerConfig.remove())

/** Returns the variables that select Compose 5. The new folder has no Docker context, so they name the engine too. */
async function obtainCompose5(): Promise<Record<string, string>> {
  await buildImages(engine, config, ['debian'])
  const source = join(checkout, 'test/fixtures/compose-5')
  const { exitCode, stderr } = await runProcess(['docker', 'buildx', 'build', `--output=${dockerConfig.path}`, source])
  assert.equal(exitCode, 0, stderr)
  const variables = { DOCKER_CONFIG: dockerConfig.path, DOCKER_HOST: engine.endpoint.host }
  const found = await findCompose(loadHostConfig({ ...process.env, ...variables }))
  // This build of Compose does not know its version number.
  assert.equal('version' in found ? found.version : found.reason, 'dev')
  return variables
}
const compose5 = skip ? {} : await obtainCompose5()

for (const [compose, variables] of [
  ["this machine's Compose", {}],
  ['Compose 5', compose5],
] as const)
  test(
    `builds and containers receive another service's image and the values in .env, with ${compose}`,
    { skip },
    async (context) => {
      const world = testWorldName('buildkit')
      context.after(() => firedrill('down', '--world', world))
      using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-buildkit-'))
      cpSync(join(checkout, 'test/fixtures/buildkit'), folder.path, { recursive: true })
      // Node's parser would neither expand the variable nor keep the text after "#".
      writeFileSync(join(folder.path, '.env'), 'PART=Xk29\nAPP_TOKEN=token-${PART}#q7Lm\nGREETING=hello\n')
      const topology = join(folder.path, 'firedrill.yaml')
      const { exitCode, stderr } = await firedrillWith(
        variables,
        'up',
        '--world',
        world,
        '--topology',
        topology,
        '--no-dashboard',
      )
      assert.equal(exitCode, 0, stderr)

      const findApp = async () =>
        (await containersOf(docker, world)).find(({ Labels }) => Labels['firedrill.service'] === 'app')!
      const runInApp = async (script: string) =>
        (await runProcess(['docker', 'exec', (await findApp()).Id, 'sh', '-c', script])).stdout
      const printFiles =
        'cksum </run/secrets/token | cmp - /built-with && stat -c "%a %u:%g" /greeting /run/secrets/token && cat /greeting /run/secrets/token /tmp/hooks'
      // Compose gives a file with a stated owner to the user of the container.
      const expected = '440 65534:65534\n444 0:0\nhellotoken-Xk29#q7Lmstarted 0\n'
      assert.equal(await runInApp(printFiles), expected)
      assert.partialDeepStrictEqual((await findApp()).Labels, optOutLabels)
      assert.equal(await imageId(docker, 'firedrill-test-users-own-tag'), null)

      await context.test('a recreated container has the same files, and has run post_start', async () => {
        await docker.getContainer((await findApp()).Id).remove({ force: true })
        const heal = await firedrillWith(variables, 'fault', 'heal', '--world', world)
        assert.equal(heal.exitCode, 0, heal.stderr)
        assert.equal(await runInApp(printFiles), expected)
      })

      await context.test('the hooks run for a graceful restart, and not for a crash or a reboot', async () => {
        await using opened = await openWorldOn(docker, world)
        const app = { site: 'local', service: 'app' } as Target
        await opened.kill([app])
        await opened.start([app])
        await opened.stop([app], undefined, 'docker')
        await opened.start([app])
        assert.equal(await runInApp('cat /tmp/hooks'), 'started 0\n')
        await opened.stop([app])
        await opened.start([app])
        assert.equal(await runInApp('cat /tmp/hooks'), 'started 0\nstopping 9\nstarted 0\n')
        await opened.stop([app], undefined, 'firedrill')
        await opened.start([app])
        assert.equal(await runInApp('cat /tmp/hooks'), 'started 0\nstopping 9\nstarted 0\nstarted 0\n')
      })
    },
  )

/** Copies an app without a shell and its Postgres, which both run without root, and returns a function that runs firedrill there. */
function copyHardenedApp(context: TestContext, variables: Readonly<Record<string, string>> = {}) {
  const world = testWorldName('hardened')
  const folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-hardened-'))
  cpSync(join(checkout, 'test/fixtures/hardened'), folder.path, { recursive: true })
  context.after(async () => {
    await firedrill('down', '--world', world)
    folder.remove()
  })
  const options = { cwd: folder.path, environment: { ...process.env, ...compose5, ...variables } }
  const command = async (expectedExitCode: number, ...argv: string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await runProcess([process.execPath, cliEntryPoint, ...argv], options)
    context.diagnostic(stderr + stdout)
    assert.equal(exitCode, expectedExitCode, stderr + stdout)
    return stdout
  }
  const run = (expectedExitCode: number, ...argv: string[]) =>
    command(expectedExitCode, 'run', ...argv, '--world', world, '--no-dashboard')
  return { folder: folder.path, command, run }
}

test('a hardened app without a shell passes a failover after init, without an edit', { skip }, async (context) => {
  const { folder, command, run } = copyHardenedApp(context)
  rmSync(join(folder, 'firedrill.yaml'))
  await command(0, 'init')
  await run(0, '--case', 'reset')
})

test('a hardened app with timeouts finds a new primary through the resolver of musl', { skip }, async (context) => {
  await copyHardenedApp(context, { TARGET: 'musl', FIXED: '1' }).run(0, '--case', 'read-only,new-address,silent')
})

test('a hardened app without timeouts hangs after a silent failover', { skip }, async (context) => {
  assert.match(await copyHardenedApp(context).run(1, '--case', 'silent'), /lib\/pq/)
})

test(
  'the faults that use cgroups work on a hardened app, and a harmless one has no outage',
  { skip },
  async (context) => {
    const { folder, run } = copyHardenedApp(context)
    await run(0, 'cgroups.yaml')
    const { incidents } = journal.parse(JSON.parse(readFileSync(join(folder, 'drills/latest/journal.json'), 'utf8')))
    const restoredMsOf = (fault: string): number => incidents.find(({ id }) => id === fault)!.restoredMs!
    assert.ok(restoredMsOf('roomy') < restoredMsOf('tight'))
  },
)
