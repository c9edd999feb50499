// Verifies that a newly started WAN is reachable. If it listens but is unreachable, the Docker host address is wrong.
import { ports } from '#schema/topology/sites.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { pollFor, retryUntilSuccess } from '#util/wait.ts'
import { wanTarget } from '#schema/topology/service.ts'
import type { DockerWorld } from './docker/docker-world.ts'

/** Colima forwards a new port after up to 5 s (abiosoft/colima issue 71). */
const answersWithinMs = 20_000
const pollIntervalMs = 200
const listensWithinMs = 60_000
/** Matches the gateway's socket on any address in /proc/net/tcp. Ports are hexadecimal, and state 0A is LISTEN. */
const listener = `:${ports.gateway.toString(16).toUpperCase().padStart(4, '0')} [0-9A-F]+:0000 0A`

/**
 * Waits until the WAN listens and responds. Returns early if it exits, which the readiness check then reports.
 * @throws EnvironmentError if it does not listen in time or is unreachable, or the abort reason
 */
export async function waitForWan(world: DockerWorld, signal: AbortSignal, withinMs = listensWithinMs): Promise<void> {
  const readState = async (): Promise<'exited' | 'listening' | null> => {
    if ((await world.containers()).find(({ service }) => service === 'wan')?.state !== 'running') return 'exited'
    if (await listens(world)) return 'listening'
    signal.throwIfAborted()
    return null
  }
  const state = await pollFor(readState, withinMs, pollIntervalMs)
  if (state === 'exited') return
  if (state === null)
    throw new EnvironmentError(`the WAN of world ${world.name} is running but not listening after ${withinMs / 1000} s`)
  try {
    await retryUntilSuccess(() => world.wan.clockNs(), answersWithinMs, { signal })
  } catch (error) {
    signal.throwIfAborted()
    const { host, port } = world.gateway.address
    throw new EnvironmentError(
      `the WAN of world ${world.name} is listening but unreachable at ${host}:${port} (${messageOf(error)}). Set the Docker host's address with FIREDRILL_HOST=ADDRESS`,
      { cause: error },
    )
  }
}

async function listens(world: DockerWorld): Promise<boolean> {
  const argv = ['grep', '-Eqsh', listener, '/proc/net/tcp', '/proc/net/tcp6']
  return (await world.exec(wanTarget, argv)).exitCode === 0
}
