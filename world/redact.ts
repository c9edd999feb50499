// Removes a stack's passwords from text. The WAN's environment lists them, so that any later process can do so.
import type Dockerode from 'dockerode'
import { z } from 'zod'
import { type Redact, redactor } from '#runtime/secrets.ts'
import { wanTarget } from '#protocol/service.ts'
import { listServices } from './registry.ts'
import { findContainer, readInventory } from './docker/world-containers.ts'
import { parseVariables } from './topology-environment.ts'

export const redactVariable = 'FIREDRILL_REDACT'

/** Base64 protects the list from compose's interpolation. */
export function secretsVariable(secrets: readonly string[]): Readonly<Record<string, string>> {
  return secrets.length === 0 ? {} : { [redactVariable]: Buffer.from(JSON.stringify(secrets)).toString('base64') }
}

/** @param variables the WAN's environment as `NAME=value` entries */
export function redactorOf(variables: readonly string[]): Redact {
  const json = Buffer.from(parseVariables(variables)[redactVariable] ?? '', 'base64').toString()
  return redactor(z.array(z.string()).parse(JSON.parse(json || '[]')))
}

/** Works while the WAN is stopped. @throws EnvironmentError if the world has foreign containers, but no WAN container */
export async function readRedactor(docker: Dockerode, world: string): Promise<Redact> {
  const { containers, topology } = await readInventory(docker, world)
  const isForeign = topology === null || listServices(topology).some(({ kind }) => kind === 'pod')
  if (!isForeign && containers.every(({ service }) => service !== 'wan')) return redactor([])
  const { id } = await findContainer(docker, world, wanTarget)
  return redactorOf((await docker.getContainer(id).inspect()).Config.Env)
}
