import { randomUUID } from 'node:crypto'
import { request } from 'undici'
import { ports, type Region } from '#schema/topology/sites.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'

/** Sends one request to a region's gate, with a new idempotency key. */
export async function requestGate(
  world: DockerWorld,
  region: Region,
  method: 'GET' | 'POST' | 'PUT',
  path: string,
  body: Buffer | null = null,
  extraHeaders = {},
): Promise<{ readonly status: number; readonly body: Buffer }> {
  const headers = { 'idempotency-key': randomUUID(), ...extraHeaders }
  const options = { dispatcher: world.gateway.tunnels, method, headers, body }
  const response = await request(`http://gate.${region}:${ports.app}${path}`, options)
  return { status: response.statusCode, body: Buffer.from(await response.body.bytes()) }
}
