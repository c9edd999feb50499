// Splits a stream on \n only, because JSON strings may contain other Unicode line separators.
import type { Readable } from 'node:stream'

/** Calls `receive` with each complete line, without its newline. */
export function onLines(stream: Readable, receive: (line: string) => void): void {
  const decoder = new TextDecoder()
  let partial = ''
  stream.on('data', (chunk: Buffer) => {
    const lines = (partial + decoder.decode(chunk, { stream: true })).split('\n')
    partial = lines.pop() ?? ''
    for (const line of lines) receive(line)
  })
}
