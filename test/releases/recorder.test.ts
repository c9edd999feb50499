import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { readVisit } from '#features/recorder/saved-visit.ts'
import { listArchives, unpack } from './frozen.ts'

for (const archive of listArchives('recorder-visit'))
  test(`the visit of ${archive} opens with its requests`, async () => {
    using frozen = unpack(archive)
    const { marker, exchanges } = await readVisit(join(frozen.path, 'visit.ndjson'))
    const writes = exchanges.filter(({ method }) => method === 'PUT')
    assert.deepEqual(
      writes.map(({ path }) => path),
      [`/notes/${marker}`],
    )
    assert.ok(writes[0]!.response.status < 300)
  })
