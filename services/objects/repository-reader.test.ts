import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { test, type TestContext } from 'node:test'
import { repositoryOf } from '#services/shared/reference/backups.ts'
import { segmentName } from '#services/shared/reference/wal.ts'
import { type RepositoryObject, RepositoryReader } from './repository-reader.ts'

const full = '20260101-000000F'
const incremental = `${full}_20260101-000100I`
const bundle = `${full}/bundle/1`
const listing = JSON.stringify({
  'backup-info-size': 2,
  'backup-archive-start': segmentName(1, 1),
  'backup-archive-stop': segmentName(1, 1),
  'backup-lsn-stop': '0/1',
})
const ini = (section: string, lines: string[]): string =>
  `\nbackrest-checksum=""\n\n[db]\ndb-system-id=1\n\n[${section}]\n${lines.join('\n')}`

/** The tests detect a repeated read by changing a file without changing its version. */
async function createRepository(context: TestContext) {
  const folder = await mkdtemp(`${tmpdir()}/repository-`)
  context.after(() => rm(folder, { recursive: true }))
  const reader = new RepositoryReader('orders', 1)
  const objects = new Map<string, RepositoryObject>()
  const put = async (name: string, content: string | null, versionId = String(content)): Promise<void> => {
    const path = `${folder}/${encodeURIComponent(name)}`
    if (content !== null) await writeFile(path, content)
    objects.set(name, { key: `${repositoryOf('orders', 1)}/backup/orders/${name}`, versionId, path })
  }
  /** @param files the expected content of each one-byte file in the bundle */
  const isValid = async (label: string, ...files: string[]): Promise<boolean> => {
    const entries = files.map(
      (file, bno) => `${file}=${JSON.stringify({ size: 1, reference: full, bni: 1, bno, rck: hash('sha1', file) })}`,
    )
    await put(`${label}/backup.manifest`, ini('target:file', entries))
    await put('backup.info', ini('backup:current', [`${label}=${listing}`]))
    return ((await reader.read([...objects.values()])).backups[0] ?? assert.fail('no backup')).error === null
  }
  return { put, isValid }
}

void test('an incremental backup reads only the ranges that have not been hashed', async (context) => {
  const { put, isValid } = await createRepository(context)
  await put(bundle, 'xyz', 'v1')
  assert.equal(await isValid(full, 'x', 'y'), true)
  await put(bundle, '??z', 'v1')
  assert.equal(await isValid(incremental, 'x'), true)
  assert.equal(await isValid(incremental, 'x', 'y', 'z'), true)
  assert.equal(await isValid(incremental, 'y'), false)
})

void test('a mismatch is cached until the version changes, and a failed read is not cached', async (context) => {
  const { put, isValid } = await createRepository(context)
  for (const [content, version, expected] of [
    [null, 'v1', false],
    ['x', 'v1', true],
    ['?', 'v2', false],
    ['x', 'v2', false],
    ['x', 'v3', true],
  ] as const) {
    await put(bundle, content, version)
    assert.equal(await isValid(full, 'x'), expected, `${content} in ${version}`)
  }
})
