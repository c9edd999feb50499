// Streaming of NDJSON files across chunk boundaries.
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { z } from 'zod'
import { readLines } from './read-lines.ts'

const shape = z.object({ number: z.number(), text: z.string() })

async function fileOf(context: TestContext, text: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-lines-'))
  context.after(() => rm(folder, { recursive: true }))
  await writeFile(join(folder, 'x.ndjson'), text)
  return join(folder, 'x.ndjson')
}

void test('every line is yielded once and in order, even if it spans two chunks', async (context) => {
  // Use multi-byte characters, so that a chunk boundary splits one.
  const lines = Array.from({ length: 5000 }, (_, number) => ({ number, text: 'ü日'.repeat(100 + (number % 7)) }))
  const text = lines.map((line) => JSON.stringify(line)).join('\n')
  assert.ok(Buffer.byteLength(text) > 2 << 20)
  for (const end of ['', '\n'])
    assert.deepEqual(await Array.fromAsync(readLines(await fileOf(context, text + end), shape)), lines)
})

void test('an invalid line is reported by number, and a missing file yields nothing', async (context) => {
  const line = '{"number":1,"text":""}'
  const file = await fileOf(context, `${line}\n\n{"number":1`)
  await assert.rejects(Array.fromAsync(readLines(file, shape)), /x\.ndjson, line 3: invalid JSON: \{"number":1\. /)
  await assert.rejects(
    Array.fromAsync(readLines(await fileOf(context, `${line}\n{"number":"1","text":""}`), shape)),
    /x\.ndjson, line 2: invalid record \(number: Invalid input: expected number/,
  )
  assert.deepEqual(await Array.fromAsync(readLines(`${file}.gone`, shape)), [])
})

void test('a file without line breaks is rejected before it exhausts memory', async (context) => {
  const file = await fileOf(context, 'a'.repeat(20 << 20))
  await assert.rejects(Array.fromAsync(readLines(file, shape)), /a line is longer than \d+ characters/)
})
