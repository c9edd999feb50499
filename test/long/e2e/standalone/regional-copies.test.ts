// Loses a region of an app whose services all have one image, and whose copies differ in their arguments.
import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { journal } from '#test/fixtures/journal-schema.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'

const world = testWorldName('regional-copies')
const folder = 'test/fixtures/regional-copies'

afterEach(() => firedrill('down', '--world', world))

/** Returns the parts that were not verified, as in `app lost`. */
async function loseRegion(topology: string): Promise<readonly string[]> {
  const common = ['--topology', `${folder}/${topology}`, '--world', world, '--no-dashboard', '--json']
  const { stdout, stderr } = await firedrill('run', `${folder}/lose-east.yaml`, ...common)
  assert.notEqual(stdout, '', stderr)
  return journal
    .parse(JSON.parse(stdout))
    .state!.rows.filter(({ isOpen }) => isOpen)
    .map(({ location, state }) => `${location} ${state}`)
}

void test('the app of another region replaces the app, but not the worker', async () => {
  assert.deepEqual(await loseRegion('one-worker.yaml'), ['worker-east lost'])
})

void test('a worker is unverified if its copy may only be polling', async () => {
  assert.deepEqual(await loseRegion('no-effect.yaml'), ['worker unverified'])
})

void test('an effect verifies the copy of a worker', async () => {
  assert.deepEqual(await loseRegion('topology.yaml'), [])
})
