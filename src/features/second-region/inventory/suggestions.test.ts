import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'yaml'
import { computeJournal } from '#judge/journal/journal.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { withStackFacts } from '#evidence/stack-facts.ts'
import type { SecondRegion } from '../topology.ts'
import { accepting, moved } from '#test/fixtures/rules/parts.ts'
import {
  arrived,
  carts,
  compared,
  copied,
  empty,
  keys,
  loggedOut,
  lost,
  page,
  photo,
  requiringSessions,
  stopped,
  store,
  uploads,
  worker,
} from '#test/fixtures/rules/state.ts'
import { withEvidence } from '#test/fixtures/rules/records.ts'
import { transferSettingsOf } from './suggestions.ts'

function blockOf(record: DrillRecord, plan: Partial<SecondRegion> = {}): unknown {
  const defaults = { replicated: ['db'], logins: {}, copies: [], intervalMs: 10_000, firstRegionOnly: [] }
  const transfers = transferSettingsOf({ pattern: 'pilot-light', ...defaults, ...plan })
  return parse(computeJournal(withStackFacts(record), { analyze: () => ({ transfers }) }, () => []).state!.block)
}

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
  assert.deepEqual(blockOf(accepting(compared([], items), 'mail'), plan), {
    'second-region': { replicate: ['queue', 'redis'], copy: ['worker:/my files', 'app:/data/uploads'] },
    accept: { parts: ['mail', 'app:/var/log', 'cache', 'search'], tables: ['carts'] },
  })
})

test('any other folder outside the volumes is suggested only if a page may need it', () => {
  const items = [{ ...uploads, place: 'container' } as const, keys, { ...keys, path: '/srv/cache' }]
  const copiesFor = (...pages: Parameters<typeof compared>[0]) => blockOf(compared(pages, items))
  assert.equal(copiesFor(), null)
  assert.deepEqual(copiesFor(photo), { 'second-region': { copy: ['app:/data/uploads'] } })
  assert.deepEqual(copiesFor(page({ status: 500 })), {
    'second-region': { copy: ['app:/data/uploads', 'app:/etc/app.key'] },
  })
})

test('a folder outside the volumes with written data is copied, unless it looks like a log', () => {
  const written = { ...keys, files: { ...lost, written: 1 } }
  assert.deepEqual(blockOf(moved({ ...written, path: '/srv/uploads' }, { ...written, path: '/srv/access.log' })), {
    'second-region': { copy: ['app:/srv/uploads'] },
    accept: { parts: ['app:/srv/access.log'] },
  })
})

test("a store's other volume is copied even if its name sounds temporary, but its logs are not", () => {
  const volume = { ...uploads, service: 'db', product: 'postgres' }
  assert.deepEqual(blockOf(moved({ ...volume, path: '/var/tmp' }, { ...volume, path: '/var/log/postgresql' })), {
    'second-region': { copy: ['db:/var/tmp'] },
    accept: { parts: ['db:/var/log/postgresql'] },
  })
})

test('an empty volume is accepted and not copied, unless the app uses a folder of its name elsewhere', () => {
  const unused = { ...uploads, files: empty }
  assert.deepEqual(blockOf(moved(unused)), { accept: { parts: ['app:/data/uploads'] } })
  assert.deepEqual(blockOf(moved(copied(unused))), { accept: { parts: ['app:/data/uploads'] } })
  assert.equal(blockOf(moved({ ...unused, namesake: '/srv/uploads' })), null)
})

test('a copied folder that is empty in only one of two moves needs no further entry', () => {
  const record = moved(copied({ ...uploads, files: empty }))
  const [failover] = record.evidence.appState!.comparisons
  const failback = { ...failover!, items: [copied({ ...uploads, files: arrived })] }
  assert.equal(blockOf(withEvidence(record, { appState: { comparisons: [failover!, failback] } })), null)
})

test('an accepted folder that a page needs moves to the copies', () =>
  assert.deepEqual(blockOf(accepting(compared([photo], [uploads]), 'app:/data/uploads')), {
    'second-region': { copy: ['app:/data/uploads'] },
    accept: { parts: [] },
  }))

test('a store that may hold the required sessions is replicated, whatever its name', () =>
  assert.deepEqual(blockOf(requiringSessions(compared([loggedOut], [store('cache')]))), {
    'second-region': { replicate: ['cache'] },
  }))

test('a twin that has stopped is not suggested for acceptance, but its files are for a copy', () =>
  assert.deepEqual(blockOf(moved(stopped(worker, { wasStarted: true }), { ...uploads, successor: null })), {
    'second-region': { copy: ['app:/data/uploads'] },
  }))

test('a store that is to be replicated is no longer copied', () =>
  assert.deepEqual(blockOf(moved(copied(store('queue'))), { copies: [{ service: 'queue', path: '/data' }] }), {
    'second-region': { replicate: ['queue'], copy: [] },
  }))

test('a store that is to be replicated keeps the copy of its other mount', () =>
  assert.deepEqual(blockOf(moved(store('queue')), { copies: [{ service: 'queue', path: '/keys' }] }), {
    'second-region': { replicate: ['queue'] },
  }))
