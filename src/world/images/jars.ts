// Downloads the jars of a lock file from a Maven repository. Maven itself is needed only to renew the lock.
import { hash } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { type Dispatcher, EnvHttpProxyAgent, interceptors, request } from 'undici'
import { z } from 'zod'
import { settleAllOrThrow } from '#util/all-done.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'

const mavenCentral = 'https://repo.maven.apache.org/maven2'
const silenceLimitMs = 60_000
const lockedJar = z.object({ path: z.string(), sha256: z.string() })

export interface JarSource {
  /** Root URL of a Maven repository; null for Maven Central. The standard proxy variables apply. */
  readonly repository: string | null
  readonly signal: AbortSignal
}

/**
 * @param lock one JSON object per line, with the `path` in the repository and the `sha256` in hex
 * @throws EnvironmentError if a download fails or has the wrong checksum
 */
export async function downloadJars(lock: string, folder: string, { repository, signal }: JarSource): Promise<void> {
  const root = (repository ?? mavenCentral).replace(/\/$/, '')
  const agent = new EnvHttpProxyAgent({ connections: 8, headersTimeout: silenceLimitMs, bodyTimeout: silenceLimitMs })
  const dispatcher = agent.compose(interceptors.redirect({ maxRedirections: 5 }), interceptors.retry({ maxRetries: 3 }))
  const save = async (line: string): Promise<void> => {
    const { path, sha256 } = lockedJar.parse(JSON.parse(line))
    const jar = await download(`${root}/${path}`, sha256, { dispatcher, signal }).catch((error: unknown) => {
      throw new EnvironmentError(
        `could not download ${basename(path)} from ${new URL(root).host}: ${messageOf(error)}; check the connection, or set FIREDRILL_MAVEN to a mirror`,
      )
    })
    await writeFile(join(folder, basename(path)), jar)
  }
  try {
    await settleAllOrThrow(lock.trim().split('\n').map(save))
  } finally {
    await agent.destroy()
  }
}

async function download(
  url: string,
  sha256: string,
  options: { readonly dispatcher: Dispatcher; readonly signal: AbortSignal },
): Promise<Uint8Array> {
  const { statusCode, body } = await request(url, { ...options, signal: AbortSignal.any([options.signal]) })
  const content = await body.bytes()
  if (statusCode !== 200) throw new Error(`HTTP status ${statusCode}`)
  if (hash('sha256', content) !== sha256) throw new Error('its checksum differs from the one in jars.lock')
  return content
}
