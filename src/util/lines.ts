// Splits a stream on \n only, because JSON strings may contain other Unicode line separators.
import type { Readable } from 'node:stream'
import { maxOutputBytes } from './output-limit.ts'

/** Calls `receive` with each complete line, without its newline. A line above `maxOutputBytes` may arrive in parts. */
export function onLines(stream: Readable, receive: (line: string) => void): void {
  const decoder = new TextDecoder()
  let partial = ''
  stream.on('data', (chunk: Buffer) => {
    const lines = decoder.decode(chunk, { stream: true }).split('\n')
    lines[0] = partial + lines[0]
    partial = lines.at(-1)!.length > maxOutputBytes ? '' : lines.pop()!
    for (const line of lines) receive(line)
  })
}
