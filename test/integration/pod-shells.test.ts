// A shell that stays open must give the same results as one `docker exec` for each command.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DockerTimeoutError } from '#world/docker/docker-client.ts'
import { PodShells } from '#world/docker/pod-shells.ts'
import { worldLabel } from '#world/docker/world-containers.ts'
import { eventually, Rig } from '../rigs/rig.ts'
import { docker } from '../rigs/run-program.ts'

test('commands keep their words, output and exit code, whatever happens to the shell or the container', async () => {
  await using rig = await Rig.open('shells')
  const options = [`--label=${worldLabel}=${rig.name}`, '--network=none', '--entrypoint=sleep']
  const container = rig.docker.getContainer(await docker('run', '--detach', ...options, 'firedrill-debian', '600'))
  const shells = new PodShells()
  const run = (argv: string[], limitMs = 60_000) => shells.run(container, { argv, what: 'it hung', limitMs })
  const readShellId = async () => (await run(['sh', '-c', 'echo $PPID'])).stdout

  const text = `it's "$HOME" \`id\`\nä ${'€'.repeat(30_000)}`
  const result = await run(['sh', '-c', 'printf %s "$1"; cat; echo oops >&2; exit 7', 'sh', text])
  assert.deepEqual(result, { exitCode: 7, stdout: text, stderr: 'oops\n' })
  assert.equal((await run(['no-such-program'])).exitCode, 127)
  assert.equal(await readShellId(), await readShellId(), 'the shell is reused')

  const waiting = run(['sh', '-c', 'until [ -e /tmp/go ]; do sleep 0.05; done; echo first'])
  assert.equal((await run(['touch', '/tmp/go'])).exitCode, 0)
  assert.equal((await waiting).stdout, 'first\n')

  await assert.rejects(run(['sleep', '600'], 200), DockerTimeoutError)
  await container.restart({ t: 0 })
  assert.equal((await run(['echo', 'again'])).stdout, 'again\n')

  const killed = run(['sh', '-c', 'touch /tmp/began; sleep 600'])
  await eventually('its start', async () => (await run(['test', '-e', '/tmp/began'])).exitCode === 0)
  await container.kill()
  assert.equal((await killed).exitCode, 137)
  await assert.rejects(run(['true']), /not running/)
  shells.close()
})
