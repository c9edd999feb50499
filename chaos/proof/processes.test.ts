import assert from 'node:assert/strict'
import { test } from 'node:test'
import { redactor } from '#util/secrets.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { ContainerProcesses, workerTitle } from './processes.ts'

void test('finds a worker whose title contains the password, and reports the title without it', async () => {
  const fake = createFakeWorld(plainTopology)
  fake.onExec = () => '99\n7\t1\tS\t5\tgunicorn\tgunicorn: main: worker\n'
  const world = { ...fake, redact: redactor(['gunicorn']) }
  const target = { service: 'db1', site: plainTopology.home }
  const { title } = await new ContainerProcesses(world, target).find('gunicorn: worker')
  assert.equal(title, '***: main: worker')
  assert.match(title, workerTitle)
  await assert.rejects(new ContainerProcesses(world, target).find('typo'), /processes: ‹\*\*\*: main/)
})
