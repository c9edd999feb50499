import assert from 'node:assert/strict'
import { PassThrough, Readable } from 'node:stream'
import { test } from 'node:test'
import type Dockerode from 'dockerode'
import { streamLog } from './log-stream.ts'

const stamp = '1970-01-01T00:00:01.500000000Z '

function frame(stream: number, text: string): Buffer {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0])
  header.writeUInt32BE(Buffer.byteLength(text), 4)
  return Buffer.concat([header, Buffer.from(text)])
}

function byteByByte(...parts: readonly Buffer[]): Readable {
  return Readable.from(Array.from(Buffer.concat(parts), (byte) => Buffer.of(byte)))
}

async function read(response: Readable, signal = new AbortController().signal): Promise<readonly string[]> {
  const modem = { dial: (_request: unknown, done: (error: null, stream: Readable) => void) => done(null, response) }
  const lines: string[] = []
  const onLine = (wallMs: number, text: string): void => void lines.push(`${wallMs} ${text.slice(0, 4).trim()}`)
  await streamLog({ id: 'db', modem } as Dockerode.Container, { fromMs: 0, toMs: 2000, signal, onLine })
  return lines
}

void test('lines are decoded across chunks, with and without a terminal', async () => {
  const expected = ['1500 é', '1500 b']
  assert.deepEqual(await read(byteByByte(frame(1, `${stamp}é`), frame(1, `${stamp}b\n`))), expected)
  assert.deepEqual(await read(byteByByte(Buffer.from(`${stamp}é\r\n${stamp}b\r\n`))), expected)
})

void test('the rest of a long line is dropped, because it could begin inside a secret', async () => {
  const [long, rest, next] = [stamp + 'x'.repeat(16_384), `${stamp}rest\n`, `${stamp}next\n`]
  const framed = [frame(1, long), frame(2, `${stamp}err\n`), frame(1, long), frame(1, rest), frame(1, next)]
  assert.deepEqual(await read(Readable.from(framed)), ['1500 xxxx', '1500 err', '1500 next'])
  const unframed = [long, rest, next].map((text) => Buffer.from(text))
  assert.deepEqual(await read(Readable.from(unframed)), ['1500 xxxx', '1500 next'])
})

void test("Docker's own error and an abort end the reading", async () => {
  await assert.rejects(read(byteByByte(frame(3, 'Error grabbing logs: EOF\n'))), /Error grabbing logs/)
  await assert.rejects(read(new PassThrough(), AbortSignal.abort()), { name: 'AbortError' })
})
