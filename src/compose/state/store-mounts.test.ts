import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findEntriesBeside } from './store-mounts.ts'

test('a file beside the data folder belongs to the widest folder that has none of the data', () => {
  const files = ['/pg/root.key', '/pg/tls/private/a.pem', '/pg/tls/b.pem', '/pg/18/notes.txt']
  assert.deepEqual(findEntriesBeside(['/pg/18/docker', '/run/lock'], files), [
    '/pg/18/notes.txt',
    '/pg/root.key',
    '/pg/tls',
  ])
})
