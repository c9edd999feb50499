import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DrillRecord } from '#judge/measure/record.ts'
import { measure } from '#test/fixtures/measure.ts'
import { delaying, withEffects } from '#test/rules/records.ts'
import {
  arrived,
  compared,
  copyingUploads,
  database,
  generated,
  keys,
  lost,
  page,
  photo,
  store,
  uploads,
} from '#test/rules/state.ts'

const fixesOf = (record: DrillRecord) => measure(record).state!.fixes.map(({ text }) => text)
const rowsOf = (record: DrillRecord) =>
  measure(record).state!.rows.map(({ location, transfer, status, loss }) =>
    [location, transfer, status, loss].join(' | '),
  )

test('the fix has the needed folder, the keys and the present entries, but no other folder or store', () => {
  const items = [uploads, keys, { ...uploads, path: '/data/exports' }, store('redis'), store('queue')]
  const record = generated(compared([photo], items), {
    replicated: ['db', 'queue'],
    copies: [{ service: 'worker', path: '/my files' }],
  })
  const [advice, ...lines] = fixesOf(record)
  assert.match(advice!, /under "second-region" in the topology, and keep its other keys:$/)
  assert.deepEqual(lines, ['copy: ["worker:/my files", app:/data/uploads, app:/etc/app.key]'])
})

test('a page that names no file may need any folder or store, except those that the app rebuilds', () => {
  const rebuilt = { ...uploads, path: '/var/views', files: { ...lost, total: 50, different: 40 } }
  const search = { ...store('search', 'mongodb'), path: '/data/db' }
  const items = [
    uploads,
    rebuilt,
    { ...uploads, kind: 'derived', path: '/data/index' } as const,
    store('cache'),
    search,
  ]
  assert.equal(
    fixesOf(generated(compared([page({ status: 404 })], items))).at(-1),
    'copy: [app:/data/uploads, search:/data/db]',
  )
})

test('a search index is not needed for a page that also names other files', () => {
  const index = { ...uploads, kind: 'derived', path: '/data/index' } as const
  const both = { ...photo, namedFolders: ['app:/data/index', 'app:/data/uploads'] }
  assert.equal(fixesOf(generated(compared([both], [index, uploads]))).at(-1), 'copy: [app:/data/uploads]')
})

test('without a generated region, the fix names no setting', () =>
  assert.deepEqual(fixesOf(compared([photo], [uploads])), ['Replicate app:/data/uploads, or add it to your backups.']))

test('the table verifies only what has arrived', () => {
  const items = [
    { ...uploads, files: { ...arrived, total: 4, missing: 1, oldestLostMs: 3000 } },
    { ...uploads, path: '/data/static', files: arrived },
    store('redis'),
    database,
  ]
  assert.deepEqual(rowsOf(generated(compared([], items), copyingUploads)), [
    'db | Replicated continuously | verified | 0 acknowledged writes',
    'redis | Not replicated; starts empty | not-tested | All of its data',
    'app:/data/uploads | Copied every 10 s | verified | 1 of 4 files',
    'app:/data/static | Not copied | not-tested | Nothing',
  ])
})

test('lost jobs are attributed to the store that had no replica', () => {
  const moved = generated(compared([], [store('cache'), store('broker')]))
  const record = withEffects(moved, delaying(9, 10), { backlog: 0 })
  assert.equal(rowsOf(record)[1], 'broker | Not replicated; starts empty | needed | 10 queued jobs')
  assert.equal(fixesOf(record).at(-1), 'replicate: [broker]')
})
