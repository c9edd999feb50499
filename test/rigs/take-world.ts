// The world shared by the files of one folder in test/e2e and test/long/e2e. Starting a world takes longer than most tests.
import assert from 'node:assert/strict'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { type DockerWorld, openWorldOn } from '#world/docker/docker-world.ts'
import { removeWorld } from '#world/down.ts'
import { loadHostConfig } from '#runtime/config.ts'
import { firedrill } from './firedrill.ts'
import { testWorldName } from './world-name.ts'

const run = process.env['FIREDRILL_TESTS_RUN']
export const docker = dockerOf(loadHostConfig())
export const name = run === undefined ? testWorldName('shared') : `test-shared-${run}000`

let world: DockerWorld | undefined

/**
 * Healthy, without faults, and with home as primary: `up` sees to that.
 * @param options arguments for `up`, the same in every file of a folder
 * @throws AssertionError if the file before has left a world of which `up` can't make that; the next file gets a new one
 */
export async function takeWorld(...options: readonly string[]): Promise<DockerWorld> {
  const argv = ['up', '--world', name, '--no-dashboard', ...options]
  const up = await firedrill(...argv)
  if (up.exitCode !== 0) {
    await firedrill(...argv, '--recreate', '--yes')
    assert.fail(`the shared world did not start, or the previous file left it unusable: ${up.stderr}`)
  }
  world = await openWorldOn(docker, name)
  return world
}

/** The next file takes it; the runner removes it after the last one. A file that is run alone has no next one. */
export async function leaveWorld(): Promise<void> {
  world?.gateway.close()
  if (run === undefined) await removeWorld(docker, name)
}
