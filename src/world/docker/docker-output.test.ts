import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { demultiplex } from './docker-output.ts'

const frame = (channel: number, text: string): Buffer => {
  const head = Buffer.alloc(8)
  head.writeUInt8(channel, 0)
  head.writeUInt32BE(Buffer.byteLength(text), 4)
  return Buffer.concat([head, Buffer.from(text)])
}

void test('both streams are read to their end', async () => {
  const stream = new PassThrough()
  const read = demultiplex(stream, 'sh did not finish')
  stream.write(frame(1, 'one '))
  stream.write(frame(2, 'wrong'))
  stream.end(frame(1, 'two'))
  assert.deepEqual(await read, ['one two', 'wrong'])
})

void test('a truncated stream is an error', async () => {
  for (const error of [new Error('aborted'), undefined]) {
    const stream = new PassThrough()
    const read = demultiplex(stream, 'sh did not finish')
    stream.write(frame(1, 'one '))
    setImmediate(() => stream.destroy(error))
    await assert.rejects(read, /aborted|[Pp]remature close/)
  }
})

void test('excessive output is an error and closes the stream', async () => {
  const stream = new PassThrough()
  const read = demultiplex(stream, 'sh did not finish')
  for (let count = 0; count < 9; count += 1) stream.write(frame(1 + (count % 2), 'x'.repeat(2 ** 20)))
  stream.end()
  await assert.rejects(read, { name: 'EnvironmentError', message: /^sh did not finish .* 8 MiB/ })
  assert.ok(stream.destroyed)
})

void test('many tiny frames in one chunk do not overflow the stack', async () => {
  const stream = new PassThrough()
  const read = demultiplex(stream, 'sh did not finish')
  stream.end(Buffer.alloc(9 * 7000, frame(1, 'x')))
  assert.deepEqual(await read, ['x'.repeat(7000), ''])
})
