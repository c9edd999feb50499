// The world shared by the files of one folder in test/e2e and test/long/e2e. Starting a world takes longer than most tests.
import assert from 'node:assert/strict'
import { dockerOf } from '#world/docker/docker-engine.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { removeWorld } from '#world/down.ts'
import { loadHostConfig } from '#util/config.ts'
import { firedrill } from './firedrill.ts'
import { testWorldName } from './world-name.ts'

const run = process.env['FIREDRILL_TESTS_RUN']
export const docker = dockerOf(loadHostConfig())
export const sharedWorldName = run === undefined ? testWorldName('shared') : `test-shared-${run}000`

let world: DockerWorld | undefined

/**
 * Runs `up`, so that the world is healthy, has no faults and has its primary in the home region.
 * @param options arguments for `up`, the same in every file of a folder
 * @throws AssertionError if `up` cannot repair the world. It is then recreated for the next test file.
 */
export async function acquireSharedWorld(...options: readonly string[]): Promise<DockerWorld> {
  const argv = ['up', '--world', sharedWorldName, '--no-dashboard', ...options]
  const up = await firedrill(...argv)
  if (up.exitCode !== 0) {
    await firedrill(...argv, '--recreate', '--yes')
    assert.fail(`the shared world did not start, or the previous file left it unusable: ${up.stderr}`)
  }
  world = await openWorldOn(docker, sharedWorldName)
  return world
}

/** Removes the world only if the file runs alone. Otherwise the test runner removes it after the last file. */
export async function releaseSharedWorld(): Promise<void> {
  world?.gateway.close()
  if (run === undefined) await removeWorld(docker, sharedWorldName)
}
