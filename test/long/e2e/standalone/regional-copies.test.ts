// Loses a region of an app whose services all have one image, and whose copies differ in their arguments.
import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { journal } from '#test/fixtures/journal-schema.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const world = testWorldName('regional-copies')
const folder = 'test/fixtures/regional-copies'

afterEach(() => firedrill('down', '--world', world))

/** Returns the state of each part, as in `app verified`. */
async function loseRegion(topology: string, ...options: readonly string[]): Promise<readonly string[]> {
  const common = ['--topology', `${folder}/${topology}`, '--world', world, '--no-dashboard', '--json']
  const { stdout, stderr } = await firedrill('run', `${folder}/lose-east.yaml`, ...common, ...options)
  assert.notEqual(stdout, '', stderr)
  return journal.parse(JSON.parse(stdout)).state!.rows.map(({ location, state }) => `${location} ${state}`)
}

void test('the app of another region replaces the app, but not the worker', async () => {
  assert.deepEqual(await loseRegion('one-worker.yaml'), ['worker-east lost', 'app-east verified'])
})

void test('a worker with other arguments is unverified unless it shares an alias', async () => {
  const parts = await loseRegion('topology.yaml', '--set', 'topology.environment.WEST_ALIAS=other')
  assert.deepEqual(parts, ['worker-east unverified', 'app-east verified'])
})
