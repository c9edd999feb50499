// Wraps the Docker client with a timeout on every request, so that a hung daemon causes an error.
import { Readable } from 'node:stream'
import type { DockerOptions } from 'dockerode'
import { UserError } from '#util/errors.ts'
import { loadDockerode } from '../host/lazy-libraries.cjs'
import { explainSshError, httpAgentOverSsh, type SshTarget } from './ssh-forward.ts'
import type Dockerode from 'dockerode'

/** A Docker request or a command in a container timed out. It may still have taken effect. */
export class DockerTimeoutError extends UserError {
  override readonly name = 'DockerTimeoutError'

  constructor(problem: string, limitMs: number) {
    super(`${problem} within ${limitMs / 1000} s. Docker is hung or overloaded; check docker info and the daemon's log`)
  }
}

export interface DockerTimeouts {
  /** Timeout for GET and HEAD requests. */
  readonly readMs: number
  /** Timeout for other requests. Docker may be starting or removing all of a world's containers at once. */
  readonly changeMs: number
}

export const dockerTimeouts: DockerTimeouts = { readMs: 60_000, changeMs: 180_000 }

/** A request to docker-modem, Dockerode's transport. */
interface ModemRequest {
  readonly path: string
  readonly method?: string
  abortSignal?: AbortSignal
}
type ModemCallback = (error: Error | null, response: unknown) => void
interface Transport {
  dial(request: ModemRequest, callback: ModemCallback): void
}

/** These requests have no fixed timeout. `followProgress` monitors them. */
const imagePaths = /^\/(build|images\/(create|get|load))\b/

export type ClientOptions = DockerOptions & { readonly ssh?: SshTarget }

const openRequests = new WeakMap<Dockerode, Set<(error: Error) => void>>()

/** Fails the client's pending requests and open streams. Later requests are not affected. */
export function abortRequests(docker: Dockerode, error: Error): void {
  for (const abort of openRequests.get(docker) ?? []) abort(error)
}

/**
 * Creates a client whose calls reject with DockerTimeoutError on timeout. For a streaming response, the timeout covers
 * only the start of the stream; see `setStreamTimeout`.
 */
export function createDocker({ ssh, ...options }: ClientOptions, limits = dockerTimeouts): Dockerode {
  const Docker = loadDockerode()
  // The client fills absent options from DOCKER_* variables, which may describe another engine.
  const unset: object = { host: null, port: null, protocol: 'http', ca: null, cert: null, key: null, timeout: 0 }
  const docker = new Docker({ ...unset, ...options, ...(ssh && { agent: httpAgentOverSsh(ssh) }) })
  const open = new Set<(error: Error) => void>()
  openRequests.set(docker, open)
  const transport = docker.modem as Transport
  const dial = transport.dial.bind(transport)
  transport.dial = (request, callback) => {
    const limitMs = request.method === 'GET' || request.method === 'HEAD' ? limits.readMs : limits.changeMs
    const call = new AbortController()
    let isOver = false
    let stream: Readable | undefined
    const abort = (error: Error): void => {
      open.delete(abort)
      // The listener prevents a crash if the stream has no reader yet.
      stream?.on('error', () => {}).destroy(error)
      settle(error, null)
      if (stream === undefined) call.abort()
    }
    open.add(abort)
    const settle: ModemCallback = (error, response) => {
      if (isOver) return
      isOver = true
      clearTimeout(timer)
      if (response instanceof Readable) stream = response.once('close', () => open.delete(abort))
      else open.delete(abort)
      callback(ssh && error ? explainSshError(ssh, error) : error, response)
    }
    const timer = setTimeout(() => {
      const [path = ''] = request.path.split('?')
      abort(new DockerTimeoutError(`Docker did not respond to ${request.method ?? 'GET'} ${path}`, limitMs))
    }, limitMs)
    if (imagePaths.test(request.path)) clearTimeout(timer)
    request.abortSignal =
      request.abortSignal === undefined ? call.signal : AbortSignal.any([request.abortSignal, call.signal])
    dial(request, settle)
  }
  return docker
}

/** Well above the time that a build step needs to download its largest file over a slow connection. */
const longestSilenceMs = 1_200_000

export interface ProgressOptions {
  /** Description for error messages, e.g. `building image node`. */
  readonly activity: string
  readonly signal: AbortSignal
  readonly onEvent: (event: { readonly stream?: string; readonly status?: string }) => void
  readonly silentMs?: number
}

/**
 * Follows an image build, pull or import until it completes. Aborting `signal` cancels the operation.
 * @throws Error with Docker's message, DockerTimeoutError after `silentMs` without output, or the abort reason
 */
export async function followProgress(
  docker: Dockerode,
  stream: NodeJS.ReadableStream,
  { activity, signal, onEvent, silentMs = longestSilenceMs }: ProgressOptions,
): Promise<void> {
  const readable = stream as Readable
  const timer = setTimeout(
    () => readable.destroy(new DockerTimeoutError(`${activity}: no output from Docker`, silentMs)),
    silentMs,
  )
  const stop = (): void => void readable.destroy(signal.reason as Error)
  signal.addEventListener('abort', stop)
  if (signal.aborted) stop()
  try {
    await new Promise<void>((resolve, reject) => {
      docker.modem.followProgress(
        stream,
        (error) => (error === null ? resolve() : reject(error)),
        (event: { readonly stream?: string; readonly status?: string; readonly error?: string }) => {
          timer.refresh()
          // A failure is reported as an event; the stream itself ends normally.
          if (event.error === undefined) onEvent(event)
          else reject(new Error(event.error))
        },
      )
    })
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', stop)
  }
}

/** Destroys the stream with DockerTimeoutError after `limitMs`. @param problem e.g. `df in app.a did not finish` */
export function setStreamTimeout(stream: NodeJS.ReadableStream, problem: string, limitMs: number): void {
  const readable = stream as Readable
  const timer = setTimeout(() => readable.destroy(new DockerTimeoutError(problem, limitMs)), limitMs)
  readable.once('close', () => clearTimeout(timer))
}

/** Whether Docker refused a request with this HTTP status. */
export function hasStatus(error: unknown, status: number): boolean {
  return (error as { readonly statusCode?: number }).statusCode === status
}

/** A rejection handler that returns null for these statuses, and rethrows every other error. */
export function ignoreStatus(...statuses: readonly number[]): (error: unknown) => null {
  return (error) => {
    if (statuses.some((status) => hasStatus(error, status))) return null
    throw error
  }
}
