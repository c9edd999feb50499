// Replaces builds by pulls. The registry has this engine's own images, so that no other test can get a wrong one.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { runProcess } from '#util/child-process.ts'
import { loadHostConfig } from '#util/config.ts'
import { startRegistry } from '#test/rigs/registry.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { checkout } from '#world/host/checkout.ts'
import { buildImages, publishedTag } from '#world/images/build-images.ts'

const engine = await requireEngine(loadHostConfig())
await buildImages(engine, loadHostConfig(), ['clock', 'versity'])
await using cleanup = new AsyncDisposableStack()
const registry = cleanup.use(await startRegistry())
await registry.push('firedrill-clock', `team/firedrill-clock:${publishedTag()}`)
await registry.push('firedrill-versity', 'hub/versity/versitygw:v1.8.0')
const remaining = cleanup.move()
after(() => remaining.disposeAsync())

const tagsOf = async (name: string) => (await engine.docker.getImage(`firedrill-${name}`).inspect()).RepoTags

async function forget(name: string): Promise<void> {
  for (const tag of await tagsOf(name)) if (tag.includes(':content-')) await engine.docker.getImage(tag).remove()
}

/** Returns the progress messages. */
async function obtain(name: string, variables: Readonly<Record<string, string>>): Promise<string> {
  const script = `import { loadHostConfig } from '#util/config.ts'
    import { requireEngine } from '#world/docker/docker-engine.ts'
    import { buildImages } from '#world/images/build-images.ts'
    await buildImages(await requireEngine(loadHostConfig()), loadHostConfig(), ['${name}'])`
  const options = { cwd: checkout, environment: { ...process.env, ...variables } }
  const { exitCode, stderr } = await runProcess([process.execPath, '--input-type=module', '-e', script], options)
  assert.equal(exitCode, 0, stderr)
  return stderr
}

for (const [name, variables] of [
  ['versity', { FIREDRILL_MIRROR: `${registry.address}/hub` }],
  ['clock', { FIREDRILL_REGISTRY: `${registry.address}/team` }],
] as const)
  test(`${Object.keys(variables).join()} provides the image ${name}, once`, async () => {
    await forget(name)
    assert.match(await obtain(name, { ...variables, ...registry.users.helper }), new RegExp(`images pulled: ${name}`))
    assert.doesNotMatch((await tagsOf(name)).join(), /127\.0\.0\.1/)
    const again = await obtain(name, { ...variables, ...registry.users.anonymous })
    assert.equal(again, '')
  })

test('a failed pull shows its error, and the image is built', async () => {
  await forget('clock')
  const output = await obtain('clock', { FIREDRILL_REGISTRY: `${registry.address}/team`, ...registry.users.anonymous })
  assert.match(
    output,
    /image clock: could not pull .*no basic auth credentials\); building it instead[^]*images built: .*clock/,
  )
})
