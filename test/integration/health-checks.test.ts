// Docker marks a paused container as unhealthy until its next check. These tests run on any version of Docker.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { serviceLabel } from '#schema/world/labels.ts'
import { freeze, thaw } from '#world/docker/freeze.ts'
import { HealthChecks } from '#world/docker/health-checks.ts'
import { readInventory, worldLabel } from '#world/docker/world-containers.ts'
import { eventually, Rig } from '../rigs/rig.ts'
import { docker } from '../rigs/run-program.ts'

/** Starts a container that passes its health check unless it has the file /broken. */
async function startServer(rig: Rig, interval: string) {
  const labels = [`--label=${worldLabel}=${rig.name}`, `--label=${serviceLabel}=db`]
  const check = ['--health-cmd=echo >>/checks; test ! -e /broken', `--health-interval=${interval}`]
  const options = [...labels, ...check, '--network=none', '--user=root', '--entrypoint=sleep']
  const id = await docker('run', '--detach', ...options, 'firedrill-redis', '600')
  const container = rig.docker.getContainer(id)
  const list = async () => (await readInventory(rig.docker, rig.name)).containers
  const checks = new HealthChecks(rig.docker)
  return {
    run: (...argv: string[]) => docker('exec', id, ...argv),
    readHealth: async () => (await checks.correct(await list()))[0]?.health,
    isUnhealthyToDocker: async () => (await list())[0]?.health === 'unhealthy',
    pauseBriefly: () => freeze(container).then(() => thaw(container)),
  }
}

test("a paused server is healthy again before Docker's next check, and is checked only once", async () => {
  await using rig = await Rig.open('health')
  const server = await startServer(rig, '1h')
  await server.pauseBriefly()
  await eventually("Docker's mark", server.isUnhealthyToDocker)
  await eventually('its health', async () => (await server.readHealth()) === 'healthy')
  assert.equal(await server.readHealth(), 'healthy')
  assert.equal(await server.run('wc', '-l', '/checks'), '1 /checks')
})

test('a server that fails its check after a pause is unhealthy until it recovers', async () => {
  await using rig = await Rig.open('health')
  const server = await startServer(rig, '1h')
  await server.run('touch', '/broken')
  await server.pauseBriefly()
  await eventually('the failed check', async () => (await server.readHealth()) === 'unhealthy')
  assert.match(await server.run('wc', '-l', '/checks'), /^[1-9]/)
  await server.run('rm', '/broken')
  await eventually('its recovery', async () => (await server.readHealth()) === 'healthy')
})

test("a check that passed after a pause does not hide the failure of Docker's later checks", async () => {
  await using rig = await Rig.open('health')
  const server = await startServer(rig, '1s')
  await server.pauseBriefly()
  await eventually('its health', async () => (await server.readHealth()) === 'healthy')
  await server.run('touch', '/broken')
  await eventually("Docker's verdict", server.isUnhealthyToDocker)
  await eventually('the failure', async () => (await server.readHealth()) === 'unhealthy')
})
