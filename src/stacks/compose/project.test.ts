import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { threeDatabases, writeProject } from '#test/fixtures/compose-project.ts'
import type { ProcessResult } from '#util/child-process.ts'
import { composeCli } from '#world/docker/compose.ts'
import { createPrepareContext, type DockerTools } from '#world/prepare.ts'
import { loadDefinition } from './definition.ts'
import { obtainImages } from './project.ts'

async function resolveWith(context: TestContext, result: ProcessResult, command = ['true']) {
  context.mock.method(composeCli, 'config', async () => result)
  const compose = `${threeDatabases}    environment: [DB_PASSWORD=swordfish$]`
  const folder = writeProject(context, { 'docker-compose.yml': compose })
  const definition = await loadDefinition(join(folder, 'topology.yaml'), {})
  const getImage = (name: string) => ({
    inspect: () =>
      name === 'absent'
        ? Promise.reject(Object.assign(new Error(name), { statusCode: 404 }))
        : Promise.resolve({ Id: name, Config: { Labels: { [name]: 'x' } } }),
  })
  const tools = {
    compose: { command },
    config: { environment: {} },
    engine: { product: {}, endpoint: { certificates: null, options: {} }, docker: { getImage } },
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
  const { definition, project, host } = await resolveWith(context, printing('build: { tags: [absent] }'))
  const { services } = await obtainImages(definition, project, host)
  assert.equal(services['db2']?.reference, services['db1']?.reference)
})

test("a build neither moves the user's tags nor exports to the user's cache", async (context) => {
  const build = 'build: { context: /app, tags: [absent], cache_to: ["type=registry,ref=shared"] }'
  const { definition, project, host } = await resolveWith(context, printing(build))
  const builds: unknown[] = []
  const runCompose = async (argv: readonly string[]) => {
    builds.push(JSON.parse(readFileSync(argv[argv.indexOf('-f') + 1]!, 'utf8')).services.image.build)
    return printing('')
  }
  await obtainImages(definition, project, { ...host, runCompose })
  assert.deepEqual(builds, [{ context: '/app' }])
})

test('two worlds do not build at the same time', async (context) => {
  const failsIfConcurrent = ['sh', '-c', 'mkdir building && "$0" -e 0 && rmdir building', process.execPath]
  const build = printing('build: { tags: [absent] }')
  const { definition, project, host } = await resolveWith(context, build, failsIfConcurrent)
  await assert.doesNotReject(Promise.all([1, 2].map(() => obtainImages(definition, project, host))))
})

test('refuses an image with a reserved label', async (context) => {
  const { definition, project, host } = await resolveWith(context, printing('image: firedrill.site'))
  await assert.rejects(obtainImages(definition, project, host), /compose.yml:\d+.*reserved label "firedrill.site"/)
})
