import '#cli/register.ts'
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { stackFactsOf } from '#evidence/stack-facts.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { loadDefinition } from './definition.ts'

function load(context: TestContext, included: string, include = 'steps.yaml') {
  const folder = writeProject(context, {
    'compose.yaml': 'services: { app: { image: app, expose: [80] }, db: { image: postgres } }',
    'topology.yaml': `compose: compose.yaml
dependencies: { db: { url: 'postgres://db/app' } }
setup:
  - { in: db, command: first }
  - include: ${include}
  - { post: 'http://app/last', form: { version: 16.10 } }
workload: { write: { put: 'http://app/{project}/{key}' } }`,
    'steps.yaml': included,
  })
  return loadDefinition(join(folder, 'topology.yaml'), {})
}

const gap = 'The replay lacks a file. '.repeat(20).trim()
const steps = `gaps: ['${gap}']
setup:
  - { post: 'http://app/projects', form: { code: 0123 }, capture: { project: /id } }
  - { delete: 'http://app/projects/old' }`

test('the included steps take the place of their entry, and their gaps reach the record', async (context) => {
  const { setupRequests, topology } = await load(context, steps)
  assert.deepEqual(
    [...setupRequests].map(([index, { method, form }]) => [index, method, form]),
    [
      [1, 'POST', { code: '0123' }],
      [2, 'DELETE', undefined],
      [3, 'POST', { version: '16.10' }],
    ],
  )
  assert.deepEqual(stackFactsOf(topology).setupGaps, [gap])
})

test('an error has its place in the included file', async (context) => {
  await assert.rejects(load(context, steps.replace('app/projects/old', 'ap/')), /steps\.yaml:4:\d+: setup\[1\]/)
  await assert.rejects(load(context, steps.replace('capture', 'captur')), /steps\.yaml:3:\d+: setup\[0\]/)
})

test('a missing file, one in another folder, and a nested one are refused', async (context) => {
  await assert.rejects(load(context, steps, 'other.yaml'), /other\.yaml/)
  await assert.rejects(load(context, steps, '../steps.yaml'), /topology\.yaml:5:.*in the folder of the topology/)
  await assert.rejects(load(context, 'setup: [{ include: steps.yaml }]'), /steps\.yaml:1:/)
})
