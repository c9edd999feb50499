import assert from 'node:assert/strict'
import { test } from 'node:test'
import { redactor } from '#util/secrets.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { ContainerProcesses, workerTitle } from './processes.ts'

void test('finds a worker whose title contains the password, and reports the title without it', async () => {
  const fake = createFakeWorld(plainTopology)
  fake.onExec = () => '99\n7\t1\tS\t5\tpostgres\tpostgres: main: walwriter\n'
  const world = { ...fake, redact: redactor(['postgres']) }
  const target = { service: 'db1', site: plainTopology.home }
  const { title } = await new ContainerProcesses(world, target).find('postgres: walwriter')
  assert.equal(title, '***: main: walwriter')
  assert.match(title, workerTitle)
  await assert.rejects(new ContainerProcesses(world, target).find('typo'), /processes: ‹\*\*\*: main/)
})
