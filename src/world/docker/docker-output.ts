// Docker's framing of output without a terminal: stream number, three zeros, length (big endian), payload.
import type Dockerode from 'dockerode'
import { maxOutputBytes } from '#util/output-limit.ts'
import { EnvironmentError } from '#util/errors.ts'
import type { ProcessResult } from '#util/child-process.ts'
import { ignoreStatus, setStreamTimeout } from './docker-client.ts'
import { guardExec } from './freeze.ts'

export const stdoutNumber = 1

/** Joins the payloads of the selected streams. Dockerode's decoder is recursive, and many tiny frames overflow the stack. */
function decodeFrames(raw: Buffer, isSelected: (stream: number) => boolean = () => true): string {
  // The output of a container with `tty: true` is not framed.
  if ((raw[0] ?? 0) > 2) return isSelected(stdoutNumber) ? raw.toString() : ''
  const text = Buffer.alloc(raw.length)
  let textBytes = 0
  for (let at = 0; at + 8 <= raw.length;) {
    const end = at + 8 + raw.readUInt32BE(at + 4)
    if (isSelected(raw.readUInt8(at))) textBytes += raw.copy(text, textBytes, at + 8, end)
    at = end
  }
  return text.toString('utf8', 0, textBytes)
}

/** A container's output so far; `tail` limits it to the last lines. */
export async function readContainerOutput(container: Dockerode.Container, tail?: number): Promise<string> {
  const lines = tail === undefined ? {} : { tail }
  const raw = await container.logs({ stdout: true, stderr: true, follow: false, ...lines }).catch(ignoreStatus(501))
  return raw === null ? '(logging is disabled)\n' : decodeFrames(raw)
}

/**
 * Reads a stream to its end and returns [stdout, stderr].
 * @param what start of the error message, such as `sh in app.a did not finish`
 * @throws EnvironmentError, and closes the stream, after `maxBytes`; Error if the connection to Docker is lost
 */
export async function demultiplex(
  stream: NodeJS.ReadableStream,
  what: string,
  maxBytes = maxOutputBytes,
): Promise<readonly [string, string]> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of stream) {
    bytes += chunk.length
    if (bytes > maxBytes)
      throw new EnvironmentError(`${what} within the output limit of ${maxBytes / 2 ** 20} MiB; make it print less`)
    chunks.push(chunk as Buffer)
  }
  const raw = Buffer.concat(chunks)
  return [
    decodeFrames(raw, (streamNumber) => streamNumber === stdoutNumber),
    decodeFrames(raw, (streamNumber) => streamNumber !== stdoutNumber),
  ]
}

interface ExecSettings {
  /** The start of the timeout message; see `setStreamTimeout`. */
  readonly what: string
  readonly limitMs: number
  readonly variables: readonly string[]
  readonly maxBytes: number | undefined
  readonly user?: string | undefined
  readonly folder?: string | undefined
  readonly isPrivileged?: boolean
}

/**
 * Runs a program in a container and waits for it to exit.
 * @throws DockerTimeoutError on timeout; EnvironmentError after `maxBytes`; Error if Docker rejects the request or disconnects
 */
export async function runInContainer(
  container: Dockerode.Container,
  argv: readonly string[],
  { what, limitMs, variables, maxBytes, user, folder, isPrivileged }: ExecSettings,
): Promise<ProcessResult> {
  const exec = await container.exec({
    Cmd: [...argv],
    Env: [...variables],
    ...(user && { User: user }),
    ...(folder && { WorkingDir: folder }),
    ...(isPrivileged && { Privileged: true }),
    AttachStdout: true,
    AttachStderr: true,
  })
  const [stdout, stderr] = await guardExec(container.id, exec, async () => {
    const stream = await exec.start({})
    setStreamTimeout(stream, what, limitMs)
    return demultiplex(stream, what, maxBytes)
  })
  return { exitCode: (await exec.inspect()).ExitCode ?? 1, stdout, stderr }
}
