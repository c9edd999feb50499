// Starts compose files that need Compose 2 and BuildKit.
import assert from 'node:assert/strict'
import { cpSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Target } from '#schema/topology/service.ts'
import { firedrill, firedrillWith } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { runProcess } from '#util/child-process.ts'
import { loadHostConfig } from '#util/config.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { containersOf } from '#world/docker/world-containers.ts'
import { checkout } from '#world/host/checkout.ts'
import { imageId } from '#world/images/base.ts'

const { docker } = await requireEngine(loadHostConfig())
const firstWithNamedContexts = 23
const skip =
  Number.parseInt((await docker.version()).Version) < firstWithNamedContexts &&
  `requires Docker ${firstWithNamedContexts} with Compose 2 and buildx; use test/rigs/engine.sh`

test("builds and containers receive another service's image and the values in .env", { skip }, async (context) => {
  const world = testWorldName('buildkit')
  context.after(() => firedrill('down', '--world', world))
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-buildkit-'))
  cpSync(join(checkout, 'test/fixtures/buildkit'), folder.path, { recursive: true })
  // Node's parser would neither expand the variable nor keep the text after "#".
  writeFileSync(join(folder.path, '.env'), 'PART=Xk29\nAPP_TOKEN=token-${PART}#q7Lm\nGREETING=hello\n')
  const topology = join(folder.path, 'firedrill.yaml')
  const { exitCode, stderr } = await firedrill('up', '--world', world, '--topology', topology, '--no-dashboard')
  assert.equal(exitCode, 0, stderr)

  const findApp = async () =>
    (await containersOf(docker, world)).find(({ Labels }) => Labels['firedrill.service'] === 'app')!
  const runInApp = async (script: string) =>
    (await runProcess(['docker', 'exec', (await findApp()).Id, 'sh', '-c', script])).stdout
  const printFiles =
    'cksum </run/secrets/token | cmp - /built-with && stat -c "%a %u:%g" /greeting /run/secrets/token && cat /greeting /run/secrets/token /tmp/hooks'
  const expected = '440 7:8\n444 0:0\nhellotoken-Xk29#q7Lm\nstarted 0\n'
  assert.equal(await runInApp(printFiles), expected)
  assert.equal(await imageId(docker, 'firedrill-test-users-own-tag'), null)

  await context.test('a recreated container has the same files, and has run post_start', async () => {
    await docker.getContainer((await findApp()).Id).remove({ force: true })
    const heal = await firedrill('fault', 'heal', '--world', world)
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
  })
})

test(
  'a hardened app without a shell hangs after a silent failover, unless it has timeouts',
  { skip },
  async (context) => {
    const world = testWorldName('hardened')
    context.after(() => firedrill('down', '--world', world))
    const topology = join(checkout, 'test/fixtures/hardened/firedrill.yaml')
    const argv = ['run', '--case', 'silent', '--world', world, '--topology', topology, '--no-dashboard']
    const broken = await firedrillWith({ FIXED: '0' }, ...argv)
    assert.equal(broken.exitCode, 1, broken.stdout + broken.stderr)
    assert.match(broken.stdout, /lib\/pq/)
    await firedrill('down', '--world', world)
    const fixed = await firedrillWith({ FIXED: '1' }, ...argv)
    assert.equal(fixed.exitCode, 0, fixed.stdout + fixed.stderr)
  },
)
