// Runs a program whose output is too large to keep in memory.
import { addAbortListener } from 'node:events'
import type { Readable } from 'node:stream'
import type Dockerode from 'dockerode'
import { throwIfInterrupted } from '#util/wait.ts'
import { type StreamRequest, type StreamResult, volumeRoot } from '../running-world.ts'
import { setStreamTimeout } from './docker-client.ts'
import { stdoutNumber } from './docker-output.ts'
import { guardExec } from './freeze.ts'
import { type FolderOwner, remount, startIdleContainer } from './remount.ts'

const streamTimeoutMs = 60 * 60_000
const keptErrorLength = 16 * 1024
const headerBytes = 8

/** Passes on the payload of Docker's frames as it arrives, without copying it. */
export async function readFrames(
  stream: Readable,
  receive: (streamNumber: number, bytes: Buffer) => void,
): Promise<void> {
  const header = Buffer.alloc(headerBytes)
  let headerLength = 0
  let payloadLeft = 0
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    for (let at = 0; at < chunk.length;) {
      if (payloadLeft > 0) {
        const payload = chunk.subarray(at, at + payloadLeft)
        receive(header.readUInt8(0), payload)
        at += payload.length
        payloadLeft -= payload.length
        continue
      }
      const copied = chunk.copy(header, headerLength, at)
      at += copied
      headerLength = (headerLength + copied) % headerBytes
      if (headerLength === 0) payloadLeft = header.readUInt32BE(4)
    }
  }
}

/** @throws Interrupted; DockerTimeoutError; Error if Docker rejects the request or disconnects */
export async function streamFromContainer(
  container: Dockerode.Container,
  argv: readonly string[],
  { variables = [], onOutput, signal }: StreamRequest,
): Promise<StreamResult> {
  throwIfInterrupted(signal)
  const exec = await container.exec({ Cmd: [...argv], Env: [...variables], AttachStdout: true, AttachStderr: true })
  let stderr = ''
  await guardExec(container.id, exec, async () => {
    const stream = await exec.start({})
    setStreamTimeout(stream, `${argv[0]} did not finish`, streamTimeoutMs)
    using _listener = addAbortListener(signal, () => stream.destroy())
    await readFrames(stream, (streamNumber, bytes) => {
      if (streamNumber === stdoutNumber) onOutput(bytes)
      else stderr = (stderr + bytes.toString()).slice(-keptErrorLength)
    }).finally(() => throwIfInterrupted(signal))
  })
  return { exitCode: (await exec.inspect()).ExitCode ?? 1, stderr }
}

interface VolumesRun {
  readonly image: string
  readonly mounts: readonly string[]
  readonly argv: readonly string[]
}

/** See `Containers.execInVolumes`. */
export async function streamFromVolumes(
  owner: FolderOwner,
  { image, mounts, argv }: VolumesRun,
  request: StreamRequest,
): Promise<StreamResult> {
  const remounted = await Promise.all(mounts.map((path, index) => remount(owner, path, volumeRoot(index) + path)))
  const settings = remounted.map(({ mount }) => ({ ...mount, ReadOnly: true }))
  // The source of a bind mount may not exist before its container's first start. Only `Binds` creates it, as that would.
  const binds = settings.filter(({ Type, Source, Target }) => Type === 'bind' && !(Source + Target).includes(':'))
  await using cleanup = new AsyncDisposableStack()
  const container = await startIdleContainer(cleanup, owner, image, {
    Mounts: settings.filter((mount) => !binds.includes(mount)),
    Binds: binds.map(({ Source, Target }) => `${Source}:${Target}:ro`),
  })
  return await streamFromContainer(container, argv, request)
}
