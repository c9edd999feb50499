// Docker's framing of output without a terminal: stream number, three zeros, length (big endian), payload.
import { finished, PassThrough } from 'node:stream'
import type Dockerode from 'dockerode'
import { setStreamTimeout } from './docker-client.ts'

/** Returns stdout and stderr interleaved in their original order. */
export function decodeFrames(raw: Buffer): string {
  // The output of a container with `tty: true` is not framed.
  if ((raw[0] ?? 0) > 2) return raw.toString()
  const parts: Buffer[] = []
  for (let at = 0; at + 8 <= raw.length;) {
    const length = raw.readUInt32BE(at + 4)
    parts.push(raw.subarray(at + 8, at + 8 + length))
    at += 8 + length
  }
  return Buffer.concat(parts).toString()
}

/** A container's output so far; `tail` limits it to the last lines. */
export async function readContainerOutput(container: Dockerode.Container, tail?: number): Promise<string> {
  const lines = tail === undefined ? {} : { tail }
  return decodeFrames(await container.logs({ stdout: true, stderr: true, follow: false, ...lines }))
}

/** Reads a stream to its end and returns [stdout, stderr]. @throws Error if the connection to Docker is lost */
export async function demultiplex(
  docker: Dockerode,
  stream: NodeJS.ReadableStream,
): Promise<readonly [string, string]> {
  const outputs = [new PassThrough(), new PassThrough()] as const
  const texts = outputs.map(async (each) => {
    const chunks: Buffer[] = []
    for await (const chunk of each) chunks.push(chunk as Buffer)
    return Buffer.concat(chunks).toString()
  })
  docker.modem.demuxStream(stream, outputs[0], outputs[1])
  finished(stream, { writable: false }, (error) => {
    for (const each of outputs) {
      if (error) each.destroy(error)
      else each.end()
    }
  })
  const [stdout = '', stderr = ''] = await Promise.all(texts)
  return [stdout, stderr]
}

/**
 * Runs a program in a container and waits for it to exit.
 * @param what start of the timeout message; see `setStreamTimeout`
 * @throws DockerTimeoutError on timeout; Error if Docker rejects the request or disconnects
 */
export async function runInContainer(
  docker: Dockerode,
  container: Dockerode.Container,
  argv: readonly string[],
  {
    what,
    limitMs,
    variables = [],
  }: { readonly what: string; readonly limitMs: number; readonly variables?: readonly string[] },
): Promise<{ readonly exitCode: number; readonly stdout: string; readonly stderr: string }> {
  const exec = await container.exec({ Cmd: [...argv], Env: [...variables], AttachStdout: true, AttachStderr: true })
  const stream = await exec.start({})
  setStreamTimeout(stream, what, limitMs)
  const [stdout, stderr] = await demultiplex(docker, stream)
  return { exitCode: (await exec.inspect()).ExitCode ?? 1, stdout, stderr }
}
