// Reads the tokens with which the harness reaches a world.
import type Dockerode from 'dockerode'
import { type Secrets, secretsShape } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { pollFor } from '#util/wait.ts'
import { firedrill } from '../host/checkout.ts'
import { readContainerFile } from './docker-files.ts'

export const secretsFile = '/run/firedrill/secrets.json'
const gatewayTokenFile = '/var/lib/firedrill/wan/token'

type Credentials = Readonly<{ secrets: Secrets; gatewayToken: string }>

/**
 * A cache of the credentials, by the WAN's container ID and start time. A command opens its world many times, and
 * reading a container's file is slow, because Docker starts a process for it.
 */
const known = new Map<string, Credentials>()

/** Waits up to 20 s for the secrets that the WAN writes on its first start. */
export async function readCredentials(wan: Dockerode.Container, startedAt: string): Promise<Credentials> {
  const read = async (): Promise<Credentials | null> => {
    const secretsText = await readContainerFile(wan, secretsFile)
    const gatewayToken = (await readContainerFile(wan, gatewayTokenFile))?.trim()
    return secretsText && gatewayToken ? { secrets: secretsShape.parse(JSON.parse(secretsText)), gatewayToken } : null
  }
  const key = `${wan.id} ${startedAt}`
  const found = known.get(key) ?? (await pollFor(read, 20_000))
  if (found === null)
    throw new EnvironmentError(`the WAN has not written the secrets within 20 s; see: ${firedrill} logs wan`)
  known.set(key, found)
  return found
}
