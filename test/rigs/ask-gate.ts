import { randomUUID } from 'node:crypto'
import { request } from 'undici'
import { ports, type Region } from '#protocol/sites.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'

/** Sends one request to a region's gate, with a new idempotency key and the headers in `own`. */
export async function askGate(
  world: DockerWorld,
  region: Region,
  method: 'GET' | 'POST' | 'PUT',
  path: string,
  body: Buffer | null = null,
  own = {},
): Promise<{ readonly status: number; readonly body: Buffer }> {
  const headers = { 'idempotency-key': randomUUID(), ...own }
  const options = { dispatcher: world.gateway.tunnels, method, headers, body }
  const answer = await request(`http://gate.${region}:${ports.app}${path}`, options)
  return { status: answer.statusCode, body: Buffer.from(await answer.body.bytes()) }
}
