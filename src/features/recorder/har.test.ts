import assert from 'node:assert/strict'
import { truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { writeProject } from '#test/fixtures/compose-project.ts'
import type { Frontend } from './frontend.ts'
import { readArchive, recordingOf } from './har.ts'
import { Inputs } from './inputs.ts'

const frontend: Frontend = {
  origin: 'http://app:8000',
  target: { host: 'app.local', port: 8000 },
  headers: { host: 'app:8000' },
  publicOrigin: 'http://app:8000',
  aliases: [],
  publishedPort: undefined,
}

function entry(method: string, url: string, text = '', mimeType = 'application/x-www-form-urlencoded') {
  const request = { method, url, headers: [{ name: 'Host', value: new URL(url).host }], postData: { mimeType, text } }
  return { request, response: { status: 200, headers: [], content: { mimeType: 'text/html', text: '' } } }
}

function read(context: TestContext, text: string) {
  return readArchive(join(writeProject(context, { 'visit.har': text }), 'visit.har'), {
    marker: 'marker7',
    editMarker: 'edited7',
  })
}

test('no request names the recorded host, and those to other hosts are dropped', async (context) => {
  const entries = [
    entry('GET', 'https://shop.example/'),
    entry('POST', 'https://metrics.invalid/collect', 'title=marker7'),
    entry('POST', 'https://shop.example/notes', 'title=marker7&back=https%3A%2F%2Fshop.example%2Fnotes'),
  ]
  const archive = await read(context, JSON.stringify({ log: { entries } }))
  const { exchanges } = await recordingOf(archive, [frontend])
  assert.deepEqual(archive.droppedHosts, ['metrics.invalid'])
  assert.ok(archive.lacksResponse)
  assert.deepEqual(
    exchanges.map(({ origin, path }) => origin + path),
    ['http://app:8000/', 'http://app:8000/notes'],
  )
  assert.deepEqual(exchanges[1]!.fields, [
    ['title', 'marker7'],
    ['back', 'http://app:8000/notes'],
  ])
  assert.doesNotMatch(JSON.stringify(exchanges), /shop\.example/)
})

test("a password input is found in a script's template", async (context) => {
  const text = String.raw`render("<input id=\"pin\" type=\"password\">")`
  const response = { status: 200, headers: [], content: { mimeType: 'text/javascript', text } }
  const entries = [
    { ...entry('GET', 'https://shop.example/app.js'), response },
    entry('POST', 'https://shop.example/notes', '{"pin":739184,"title":"marker7"}', 'application/json'),
  ]
  const recording = await recordingOf(await read(context, JSON.stringify({ log: { entries } })), [frontend])
  assert.deepEqual(Inputs.of(recording).passwords, ['739184'])
})

test('an upload whose body the browser has omitted is explained', async (context) => {
  const entries = [entry('POST', 'http://localhost/upload', '', 'multipart/form-data; boundary=x')]
  await assert.rejects(
    read(context, JSON.stringify({ log: { entries } })),
    /POST \/upload out of the HAR file. Record it without --har/,
  )
})

test('a byte order mark is ignored, and large downloads are not kept', async (context) => {
  const response = { status: 200, headers: [], content: { mimeType: 'video/mp4', text: 'A'.repeat(2 ** 21) } }
  const entries = [
    { ...entry('GET', 'https://shop.example/intro.mp4'), response },
    entry('POST', 'https://shop.example/notes', 'title=marker7'),
  ]
  const archive = await read(context, `\uFEFF${JSON.stringify({ log: { entries } })}`)
  assert.deepEqual(
    archive.entries.map(({ request }) => request.url),
    ['https://shop.example/notes'],
  )
})

test('a file above the limit is refused by its size', async (context) => {
  const file = join(writeProject(context, { 'visit.har': '' }), 'visit.har')
  truncateSync(file, 500 * 2 ** 20 + 1)
  await assert.rejects(
    readArchive(file, { marker: 'marker7', editMarker: 'edited7' }),
    /has 501 MiB, but a HAR file may have at most 500 MiB; record a shorter visit/,
  )
})

test('another file is refused without quoting it', async (context) => {
  for (const text of ['password=hunter2', '{"log":{"entries":[{"request":"hunter2"}]}}', '{"log":{"entries":[]}}'])
    await assert.rejects(read(context, text), /^(?!.*hunter2).*(is not a HAR file|has no requests)/)
})

test('a visit of 2,000 requests is read, and one above the limit is refused', async (context) => {
  const readNotes = (length: number) => {
    const entries = Array.from({ length }, () => entry('POST', 'https://shop.example/notes', 'marker7', 'text/plain'))
    return read(context, JSON.stringify({ log: { entries } }))
  }
  assert.equal((await recordingOf(await readNotes(2000), [frontend])).exchanges.length, 2000)
  await assert.rejects(readNotes(5001), /5,001 requests to shop.example, but a visit may have at most 5,000 requests/)
})
