import assert from 'node:assert/strict'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { createBrowser, marker, startApp } from '#test/fixtures/recorder-apps.ts'
import type { Recording } from './exchange.ts'
import { readVisit, saveVisit, visitFileOf } from './saved-visit.ts'

const head = { marker: 'marker7', editMarker: 'edited7', scripts: [], typedPasswords: [], hasWebSocket: false }

function readLines(context: TestContext, ...lines: readonly unknown[]): Promise<Recording> {
  const text = lines.map((line) => JSON.stringify(line)).join('\n')
  return readVisit(join(writeProject(context, { 'visit.ndjson': text }), 'visit.ndjson'))
}

test('a saved visit has every byte and every further field, and only its owner can read it', async (context) => {
  const { proxy } = await startApp(context, () => () => [200, 'Grüße\n', { 'set-cookie': ['a=1', 'b=2'] }])
  const body = new FormData()
  body.set('title', marker)
  body.set('picture', new File([new Uint8Array([0, 10, 255])], 'a.png', { type: 'image/png' }))
  await createBrowser(proxy.url)('/notes', { method: 'POST', body })
  const [exchange] = proxy.recording.exchanges
  const response = { ...exchange!.response, headers: { ...exchange!.response.headers } }
  const recording = { ...proxy.recording, exchanges: [{ ...exchange!, response }], further: { tables: ['notes'] } }
  const file = join(writeProject(context, {}), 'visits', 'visit.ndjson')
  await saveVisit(file, { ...head, exchanges: [] })
  await saveVisit(file, recording)
  assert.deepEqual(await readVisit(file), recording)
  assert.equal(statSync(file).mode & 0o777, 0o600)
  assert.deepEqual(readdirSync(dirname(file)), ['.gitignore', 'visit.ndjson'])
  assert.equal(readFileSync(join(dirname(file), '.gitignore'), 'utf8'), '*\n')
})

test('each topology has a visit of its own, outside its project', (context) => {
  const folder = writeProject(context, { 'a.yaml': '', 'b.yaml': '' })
  const file = visitFileOf(join(folder, 'a.yaml'))
  assert.notEqual(file, visitFileOf(join(folder, 'b.yaml')))
  assert.ok(!file.startsWith(folder))
})

test('version 1 of the format opens', async (context) => {
  const response = { url: 'http://app/notes', status: 201, headers: {}, body: '' }
  const exchange = { method: 'POST', origin: 'http://app', path: '/notes', headers: {}, body: 'aGk=', response }
  assert.deepEqual(await readLines(context, { schemaVersion: 1, ...head }, exchange), {
    ...head,
    exchanges: [{ ...exchange, body: Buffer.from('hi') }],
  })
})

test('a missing, damaged or newer file is refused without quoting it', async (context) => {
  await assert.rejects(readVisit(join(writeProject(context, {}), 'none')), /no visit is saved.*record without --again/)
  await assert.rejects(readLines(context), /is damaged/)
  await assert.rejects(readLines(context, { schemaVersion: 1, ...head }, 'hunter2'), /^(?!.*hunter2).*is damaged/)
  await assert.rejects(readLines(context, { schemaVersion: 999 }), /comes from a newer release/)
})
