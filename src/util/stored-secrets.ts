// The WAN's container stores a stack's secrets, so that any later process can remove them from text.
import { z } from 'zod'
import { readVariables } from './config.ts'
import { tryReadFile } from './files.ts'

export const redactVariable = 'FIREDRILL_REDACT'
/** In the WAN's volume: the secrets that were added after the world was created. */
export const addedSecretsFile = '/var/lib/firedrill/wan/added-secrets'

/** @param variable the value of `redactVariable` @param added the content of `addedSecretsFile` */
export function decodeSecrets(variable: string | undefined, added: string | null): readonly string[] {
  const lists = [Buffer.from(variable ?? '', 'base64').toString(), added]
  return lists.flatMap((json) => z.array(z.string()).parse(JSON.parse(json || '[]')))
}

/** Works only in the WAN's container. */
export function readStoredSecrets(): readonly string[] {
  const variables = readVariables(z.object({ [redactVariable]: z.string().optional() }))
  return decodeSecrets(variables[redactVariable], tryReadFile(addedSecretsFile))
}
