// Pulls with the docker CLI, because only it applies the user's logins and credential helpers.
import { lastLines, runProcess } from '#util/child-process.ts'
import type { HostConfig } from '#util/config.ts'
import { composeEnvironment } from '../docker/compose.ts'
import type { Endpoint } from '../docker/docker-endpoint.ts'
import type { ProgressCallback } from '../host/progress.ts'

const firstResponseTimeoutMs = 15_000
/** The CLI prints nothing while it downloads a layer. */
const longestSilenceMs = 1_200_000

export interface PullRequest {
  readonly endpoint: Endpoint
  readonly config: HostConfig
  readonly note: ProgressCallback
  readonly signal: AbortSignal
}

/** The reference of a Docker Hub image, in FIREDRILL_MIRROR if that is set. */
export function hubReference({ mirror }: HostConfig, image: string): string {
  if (mirror === null) return image
  return image.includes('/') ? `${mirror}/${image}` : `${mirror}/library/${image}`
}

/** Returns null on success, and otherwise a message with Docker's error. @throws the abort reason */
export async function pullImage(request: PullRequest, reference: string): Promise<string | null> {
  const { endpoint, config, note, signal } = request
  note(`pulling ${reference}`)
  const silence = new AbortController()
  const timer = setTimeout(() => silence.abort(), firstResponseTimeoutMs)
  const { exitCode, stderr } = await runProcess(['docker', 'pull', reference], {
    environment: await composeEnvironment(config.environment, endpoint),
    signal: AbortSignal.any([signal, silence.signal]),
    silentMs: longestSilenceMs,
    onLine: () => clearTimeout(timer),
  })
  clearTimeout(timer)
  signal.throwIfAborted()
  if (exitCode === 0) return null
  const reason = silence.signal.aborted ? `no response within ${firstResponseTimeoutMs / 1000} s` : lastLines(stderr, 1)
  return `could not pull ${reference} (${reason})`
}
