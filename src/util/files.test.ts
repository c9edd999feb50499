import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { makeFolder } from './files.ts'

describe('makeFolder', () => {
  let folder = ''
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'firedrill-folder-'))
  })
  after(() => rmSync(folder, { recursive: true }))

  test('creates parents and leaves an existing folder unchanged', () => {
    const path = join(folder, 'one', 'two')
    makeFolder(path, 0o700)
    makeFolder(path, 0o755)
    assert.equal(statSync(path).mode & 0o777, 0o700)
  })

  test('fails if the path contains a file', () => {
    writeFileSync(join(folder, 'file'), '')
    for (const path of ['file', 'file/one/two']) assert.throws(() => makeFolder(join(folder, path)), /EEXIST|ENOTDIR/)
  })

  test('fails under /proc instead of hanging', (context) => {
    if (!existsSync('/proc/self')) return context.skip('there is no /proc here')
    for (const path of ['/proc/x', '/proc/x/y', '/proc/self/x'])
      assert.throws(() => makeFolder(path), /ENOENT|EACCES|EPERM/)
  })
})
