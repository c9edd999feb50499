// Streams a period of a container's log with Docker's timestamps, in constant memory.
import { addAbortSignal, type Readable } from 'node:stream'
import type Dockerode from 'dockerode'
import type { LogRequest } from '../running-world.ts'

/** See docker-output.ts for the framing. */
const headerBytes = 8
/** Docker splits a longer line into messages of this size. */
const maxMessageBytes = 16_384
const newline = 10

interface Message {
  readonly stream: number
  readonly from: number
  readonly to: number
}

/** Returns the position of the message that begins at `at`, or null if it is incomplete. */
function findMessage(bytes: Buffer, at: number, isFramed: boolean): Message | null {
  if (!isFramed) {
    const end = bytes.indexOf(newline, at)
    if (end >= 0) return { stream: 1, from: at, to: end + 1 }
    return bytes.length - at < maxMessageBytes ? null : { stream: 1, from: at, to: bytes.length }
  }
  const from = at + headerBytes
  if (from > bytes.length) return null
  const to = from + bytes.readUInt32BE(at + 4)
  return to > bytes.length ? null : { stream: bytes.readUInt8(at), from, to }
}

/** @throws Error if Docker cannot read the log, or the request's signal is aborted */
export async function streamLog(container: Dockerode.Container, request: LogRequest): Promise<void> {
  const continuedStreams = new Set<number>()
  let rest = Buffer.alloc(0)
  let isFramed: boolean | undefined
  for await (const chunk of addAbortSignal(request.signal, await openLog(container, request))) {
    const bytes = Buffer.concat([rest, chunk as Buffer])
    // With `tty: true`, the output begins with a timestamp. Docker reports its own errors on stream 3.
    isFramed ??= bytes.readUInt8(0) <= 3
    let at = 0
    for (let message; (message = findMessage(bytes, at, isFramed)); at = message.to) {
      const { stream, from, to } = message
      const isContinuation = continuedStreams.delete(stream)
      if (to - from >= maxMessageBytes && bytes[to - 1] !== newline) continuedStreams.add(stream)
      if (isContinuation) continue
      const line = bytes.toString('utf8', from, Math.min(to, from + maxMessageBytes))
      const space = line.indexOf(' ')
      const wallMs = Date.parse(line.slice(0, space))
      if (Number.isNaN(wallMs)) throw new Error(line)
      request.onLine(wallMs, line.slice(space + 1))
    }
    rest = bytes.subarray(at)
  }
}

/** Dockerode's `logs` buffers the whole response unless it follows the log. */
function openLog({ id, modem }: Dockerode.Container, { fromMs, toMs, signal }: LogRequest): Promise<Readable> {
  const [since, until] = [fromMs, toMs].map((ms) => (ms / 1000).toFixed(3))
  const request = {
    path: `/containers/${id}/logs?`,
    method: 'GET',
    options: { stdout: true, stderr: true, timestamps: true, since, until },
    statusCodes: { 200: true, 501: 'logging is disabled' },
    isStream: true,
    abortSignal: signal,
  }
  return new Promise((resolve, reject) => {
    ;(modem as Dockerode['modem']).dial(request, (error, stream) =>
      error ? reject(error) : resolve(stream as Readable),
    )
  })
}
