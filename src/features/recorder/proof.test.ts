import assert from 'node:assert/strict'
import { test } from 'node:test'
import { digestOf } from '#compose/state/list-files.ts'
import type { Exchange, Recording } from './exchange.ts'
import { changesIn, changesOfVisit, findGaps, proofOf, type StoredData, textsToFind } from './proof.ts'

const post = (path: string, fields: Exchange['fields']): Exchange => {
  const response = { url: `http://app${path}`, status: 200, headers: {}, body: '' }
  return { method: 'POST', origin: 'http://app', path, headers: {}, body: Buffer.alloc(0), fields, response }
}
const picture = Buffer.from([0xff, 0xd8, 1])
const upload = post('/files', [['file', { filename: '1.jpg', type: 'image/jpeg', content: picture }]])
const project = post('/projects', [
  ['title', 'Cats & all their kittens'],
  ['password', 'planted secret'],
])
const recording: Recording = {
  marker: 'marker1',
  editMarker: 'marker2',
  exchanges: [project, upload, post('/notes', [['title', 'marker1']])],
  scripts: [],
  typedPasswords: [],
  hasWebSocket: false,
}

const empty: StoredData = { places: { 'db:users': '1', 'app:/data': '1' }, texts: {}, files: ['other'], unlisted: [] }
const visited: StoredData = {
  places: { 'db:users': '1', 'db:projects': '2', 'app:/data': '2' },
  texts: { 'db:projects': ['all their kittens'] },
  files: ['other', digestOf(picture)],
  unlisted: [],
}
const gapsOf = (replayed: Partial<StoredData>, ofWrite: readonly Exchange[] = []) =>
  findGaps(
    recording,
    changesOfVisit(recording, empty, visited),
    changesIn([empty, { ...visited, ...replayed }]),
    ofWrite,
  )

test('neither a password nor a marker is searched, and a text is cut at what an app may escape', () => {
  assert.deepEqual(textsToFind(recording), ['all their kittens'])
})

test('a replay may store other rows, and change further tables', () => {
  assert.deepEqual(gapsOf({ places: { 'db:users': '3', 'db:projects': '3', 'app:/data': '3' } }), [])
})

test('each kind of gap is named', () => {
  assert.deepEqual(gapsOf(empty), [
    'The visit changed app:/data and db:projects, but its replay did not.',
    'The replay lacks the file that POST /files uploaded.',
  ])
  assert.deepEqual(gapsOf({ texts: {} }), [
    'The replay lacks the text of "title", which POST /projects stored in db:projects.',
  ])
})

test("the write's own upload has other contents each time", () => {
  assert.deepEqual(gapsOf({ files: [] }, [upload]), [])
})

test('a store that cannot be listed has no gap', () => {
  assert.deepEqual(gapsOf({ places: { 'app:/data': '2' }, texts: {}, unlisted: ['db'] }), [])
})

test("a word that the app itself has sent is not the user's text", () => {
  const form = { ...project, method: 'GET', fields: undefined }
  const shown = { ...form, response: { ...form.response, body: '<option>all their kittens</option>' } }
  assert.deepEqual(textsToFind({ ...recording, exchanges: [shown, project] }), [])
})

test('a gap names the requests that were left out, and those that failed in the visit', () => {
  const failed = { ...project, response: { ...project.response, status: 500 } }
  const visit = { ...recording, exchanges: [failed, upload], stored: changesOfVisit(recording, empty, visited) }
  const { gaps, hasAllChanges } = proofOf(visit, changesIn([empty, empty]), { ofWrite: [], omitted: [upload] })
  assert.deepEqual([gaps.at(-1), hasAllChanges], ['The recording left out POST /projects and POST /files.', false])
})
