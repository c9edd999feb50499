import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'yaml'
import type { DrillRecord } from '#judge/measure/record.ts'
import { measure } from '#test/fixtures/measure.ts'
import { accepting, moved } from '#test/rules/parts.ts'
import {
  arrived,
  carts,
  compared,
  copyingUploads,
  database,
  generated,
  keys,
  loggedOut,
  lost,
  mail,
  page,
  photo,
  requiringSessions,
  store,
  uploads,
  usedByApp,
} from '#test/rules/state.ts'

const blockOf = (record: DrillRecord): unknown => parse(measure(record).state!.block)

test('one block settles every open part, and repeats the present entries', () => {
  const items = [
    uploads,
    keys,
    { ...uploads, path: '/var/log' },
    carts,
    store('redis'),
    store('cache'),
    store('search', 'mongodb'),
  ]
  const plan = { replicated: ['db', 'queue'], copies: [{ service: 'worker', path: '/my files' }] }
  assert.deepEqual(blockOf(accepting(generated(compared([], items), plan), 'mail')), {
    'second-region': { replicate: ['queue', 'redis'], copy: ['worker:/my files', 'app:/data/uploads'] },
    accept: { parts: ['mail', 'app:/var/log', 'cache', 'search'], tables: ['carts'] },
  })
})

test('the files of a running database are never suggested for a copy', () => {
  const index = { ...uploads, path: '/index', databases: ['/index'] }
  assert.deepEqual(blockOf(moved({ ...uploads, databases: ['/data/uploads/app.db'] }, index)), {
    'second-region': { copy: ['app:/data/uploads'] },
    accept: { parts: ['app:/data/uploads/app.db', 'app:/index'] },
  })
})

test('a folder outside the volumes is suggested only if a page may need it', () => {
  const items = [{ ...uploads, place: 'container' } as const, keys, { ...keys, path: '/srv/cache' }]
  const copiesFor = (...pages: Parameters<typeof compared>[0]) => blockOf(generated(compared(pages, items)))
  assert.equal(copiesFor(), null)
  assert.deepEqual(copiesFor(photo), { 'second-region': { copy: ['app:/data/uploads'] } })
  assert.deepEqual(copiesFor(page({ status: 500 })), {
    'second-region': { copy: ['app:/data/uploads', 'app:/etc/app.key'] },
  })
})

test('an accepted folder that a page needs moves to the copies', () =>
  assert.deepEqual(blockOf(accepting(generated(compared([photo], [uploads])), 'app:/data/uploads')), {
    'second-region': { copy: ['app:/data/uploads'] },
    accept: { parts: [] },
  }))

test('a store that may hold the required sessions is replicated, whatever its name', () =>
  assert.deepEqual(blockOf(requiringSessions(generated(compared([loggedOut], [store('cache')])))), {
    'second-region': { replicate: ['cache'] },
  }))

test('a twin that has stopped is not suggested for acceptance, but its files are for a copy', () =>
  assert.deepEqual(blockOf(moved({ ...mail, service: 'app' }, { ...uploads, successor: null })), {
    'second-region': { copy: ['app:/data/uploads'] },
  }))

test('without a generated region, the block can only accept', () =>
  assert.deepEqual(blockOf(compared([], [uploads])), { accept: { parts: ['app:/data/uploads'] } }))

test('the table begins with the losses, and says if a folder had too many files', () => {
  const items = [
    database,
    { ...uploads, files: { ...arrived, total: 4, missing: 1, oldestLostMs: 3000 } },
    { ...uploads, path: '/static', files: { ...arrived, arrived: 0 } },
    { ...uploads, path: '/mail', files: { ...lost, isPartial: true }, examples: { missing: '/mail/inbox' } },
    store('redis'),
  ]
  const { rows } = measure(usedByApp(generated(compared([], items), copyingUploads), 'redis')).state!
  assert.deepEqual(
    rows.map(({ location, state, transfer, evidence }) => [location, state, transfer, evidence].join(' | ')),
    [
      'redis | lost | None | app used it, and its successor starts empty',
      'app:/mail | lost | None | 3 of its newest 3 files stayed behind, such as ‹/mail/inbox›',
      'app:/static | unverified | None | nothing was lost in the drill, but nothing shows that new data would be transferred',
      'db | verified | Replicated continuously | it has every acknowledged write',
      'app:/data/uploads | verified | Copied every 10 s | 3 of 4 files arrived; those after the last copy are lost',
    ],
  )
})
