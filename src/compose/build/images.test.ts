import '#cli/register.ts'
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { stackFactsOf } from '#evidence/stack-facts.ts'
import { threeDatabases, writeProject } from '#test/fixtures/compose-project.ts'
import type { ProcessResult } from '#util/child-process.ts'
import { composeCli } from '#world/docker/compose.ts'
import { createPrepareContext, type DockerTools } from '#world/prepare.ts'
import { loadDefinition } from '../load/definition.ts'
import { obtainImages } from './images.ts'

async function resolveWith(context: TestContext, result: ProcessResult, command = ['true'], variables = {}) {
  context.mock.method(composeCli, 'config', async () => result)
  const compose = `${threeDatabases}    environment: [DB_PASSWORD=swordfish$]`
  const folder = writeProject(context, { 'docker-compose.yml': compose })
  const definition = await loadDefinition(join(folder, 'topology.yaml'), variables)
  const getImage = (name: string) => ({
    inspect: () =>
      name === 'absent'
        ? Promise.reject(Object.assign(new Error(name), { statusCode: 404 }))
        : Promise.resolve({ Id: name, Config: { Labels: { [name]: 'x' } } }),
  })
  // Like an old engine, this one ignores the requested platform.
  const dial = (_request: object, reply: (error: null, image: object) => void) => reply(null, { Architecture: 'amd64' })
  const tools = {
    compose: { command },
    config: { environment: {} },
    engine: { product: {}, endpoint: { certificates: null, options: {} }, docker: { getImage, modem: { dial } } },
    signal: context.signal,
  } as unknown as DockerTools
  const host = createPrepareContext(tools, [], [])
  return { definition, host, project: definition.outline.project }
}

const printing = (db1: string): ProcessResult => ({
  exitCode: 0,
  stdout: `services: { db1: { ${db1} }, db2: { image: absent }, db3: { image: x } }`,
  stderr: '',
})

test('keeps text that Compose 1.29 prints without quotes', async (context) => {
  const { project } = await resolveWith(context, printing('environment: { A: 12e3, B: 089 }, cpus: 1.0'))
  assert.partialDeepStrictEqual(project.services['db1'], { environment: { A: '12e3', B: '089' }, cpus: 1 })
})

test("removes passwords from Compose's errors", async (context) => {
  await assert.rejects(
    resolveWith(context, { exitCode: 1, stdout: '', stderr: 'invalid: swordfish$' }),
    /invalid: \*\*\*$/,
  )
})

test("builds an image that is a tag of another service's build", async (context) => {
  const { definition, host } = await resolveWith(context, printing('build: { tags: [absent] }'))
  const { services } = await obtainImages(definition, host)
  assert.equal(services['db2']?.reference, services['db1']?.reference)
})

/** Returns the arguments and the services of each Compose call. */
async function listCalls(context: TestContext, output: ProcessResult) {
  const { definition, host } = await resolveWith(context, output)
  const calls: { argv: readonly string[]; services: Record<string, { image: string; build: object }> }[] = []
  const runCompose = async (argv: readonly string[]) => {
    calls.push({ argv: argv.slice(4), services: JSON.parse(readFileSync(argv[3]!, 'utf8')).services })
    return printing('')
  }
  await obtainImages(definition, { ...host, runCompose })
  return calls
}

const printingServices = (services: object): ProcessResult => ({
  exitCode: 0,
  stdout: JSON.stringify({ services: { db1: { image: 'x' }, db2: { image: 'x' }, db3: { image: 'x' }, ...services } }),
  stderr: '',
})

test("a build neither moves the user's tags nor exports to the user's cache", async (context) => {
  const build = { context: '/app', tags: ['theirs'], cache_to: ['type=registry,ref=shared'] }
  const [call] = await listCalls(context, printingServices({ db1: { build } }))
  assert.deepEqual(call?.services['db1']?.build, { context: '/app' })
})

test('one call builds each image once, together with the services that are its contexts', async (context) => {
  const contexts = { first: 'service:base', second: 'service:db2' }
  const services = {
    db1: { build: { context: '/same' } },
    db2: { build: { context: '/same' } },
    db3: { build: { context: '/app', additional_contexts: contexts, platforms: ['linux/amd64', 'linux/arm64'] } },
    base: { image: 'theirs', build: '/base', scale: 0 },
  }
  const calls = await listCalls(context, printingServices(services))
  assert.deepEqual(
    calls.map(({ argv, services: own }) => [argv, Object.keys(own)]),
    [[['build'], ['db1', 'db3', 'base']]],
  )
  const { db3, base } = calls[0]!.services
  assert.deepEqual(db3?.build, { context: '/app', additional_contexts: { ...contexts, second: 'service:db1' } })
  assert.match(String(base?.image), /^firedrill-build\/stack:/)
})

/** An app whose tag exists, and a worker that names only that tag. */
async function obtainForApp(context: TestContext, app: object, others = {}) {
  const build = writeProject(context, { Dockerfile: 'FROM x' })
  const services = { db1: { image: 'theirs', build, ...app }, db2: { image: 'theirs:latest' }, ...others }
  const { definition, host } = await resolveWith(context, printingServices(services))
  const { services: images } = await obtainImages(definition, host)
  const notes = stackFactsOf(definition.topology).unbuiltImages
  return { app: images['db1']!.reference, worker: images['db2']!.reference, notes }
}

for (const policy of [undefined, 'build', 'never'])
  test(`builds an app and its worker although their tag exists, with the pull policy ${policy}`, async (context) => {
    const { app, worker, notes } = await obtainForApp(context, { pull_policy: policy })
    assert.match(app, /^firedrill-build\/stack:/)
    assert.deepEqual([worker, notes], [app, undefined])
  })

for (const [settings, reason] of [
  [{ pull_policy: 'missing' }, 'its pull_policy is "missing"'],
  [{ build: '/absent' }, '/absent/Dockerfile does not exist'],
] as const)
  test(`runs the named image and says so, if ${reason}`, async (context) => {
    const { app, worker, notes } = await obtainForApp(context, settings)
    assert.deepEqual([app, worker], ['theirs', 'theirs:latest'])
    assert.match(String(notes), new RegExp(`db1 was not built, because \\S*${reason}. The drill ran the image theirs `))
  })

test("says that a build starts from another service's existing image", async (context) => {
  const build = writeProject(context, { Dockerfile: 'FROM theirs' })
  const { notes } = await obtainForApp(context, {}, { db3: { build } })
  assert.match(String(notes), /^db3 was built on the existing image theirs,/)
})

test('follows the pull policy "never"', async (context) => {
  const forbidden = printingServices({ db2: { image: 'absent', pull_policy: 'never' } })
  await assert.rejects(listCalls(context, forbidden), /compose.yml:1:.*db2.*pull_policy is "never"/)
})

for (const [name, service, expected] of [
  ['applies to an image', () => ({ image: 'x' }), 'linux/amd64'],
  ['applies to a build', (folder: string) => ({ build: { context: folder, args: { BASE: 'x' } } }), 'linux/amd64'],
  ["yields to the service's", () => ({ image: 'x', platform: 'linux/x86_64' }), 'linux/x86_64'],
  ['does not apply to an image of firedrill', () => ({ image: 'firedrill-redis' }), undefined],
  ['does not apply to a build on such an image', (folder: string) => ({ build: folder }), undefined],
] as const)
  test(`the default platform ${name}`, async (context) => {
    const db1 = service(writeProject(context, { Dockerfile: 'ARG BASE=firedrill-debian\nFROM $BASE' }))
    const variables = { DOCKER_DEFAULT_PLATFORM: 'linux/amd64' }
    const { definition, host } = await resolveWith(context, printingServices({ db1 }), ['true'], variables)
    const built: unknown[] = []
    const runCompose = async (argv: readonly string[]) => {
      built.push(JSON.parse(readFileSync(argv[3]!, 'utf8')).services.db1.platform)
      return printing('')
    }
    const { services } = await obtainImages(definition, { ...host, runCompose })
    assert.equal(services['db1']?.platform, expected)
    assert.deepEqual(built, 'build' in db1 ? [expected] : [])
  })

test('an image that exists only for another platform is missing', async (context) => {
  const services = printingServices({ db2: { image: 'x', platform: 'linux/arm64' } })
  await assert.rejects(listCalls(context, services), /db2.image: the image x for linux.arm64 does not exist locally/)
})

test('reports a failed build at the service that Compose names', async (context) => {
  const { definition, host } = await resolveWith(
    context,
    printingServices({ db1: { build: '/a' }, db2: { build: '/b' } }),
  )
  for (const stderr of ["Service 'db2' failed to build : Build failed", 'target db2: failed to solve: exit code 1']) {
    const runCompose = async () => ({ exitCode: 1, stdout: '', stderr })
    await assert.rejects(obtainImages(definition, { ...host, runCompose }), /compose.yml:4.*the build failed/)
  }
})

test('two worlds do not build at the same time', async (context) => {
  const failsIfConcurrent = ['sh', '-c', 'mkdir building && "$0" -e 0 && rmdir building', process.execPath]
  const build = printing('build: { tags: [absent] }')
  const { definition, host } = await resolveWith(context, build, failsIfConcurrent)
  await assert.doesNotReject(Promise.all([1, 2].map(() => obtainImages(definition, host))))
})

test('refuses an image with a reserved label', async (context) => {
  const { definition, host } = await resolveWith(context, printingServices({ db1: { image: 'firedrill.site' } }))
  await assert.rejects(obtainImages(definition, host), /compose.yml:\d+.*reserved label "firedrill.site"/)
})
