import assert from 'node:assert/strict'
import { chown, lstat, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { restoreOwnership } from './ownership.ts'

void test("returns firedrill's own files, and no others, to the owner of the checkout", async (context) => {
  if (process.getuid?.() !== 0) {
    context.skip('changing file owners requires root')
    return
  }
  const folder = await mkdtemp(join(tmpdir(), 'give-back-'))
  context.after(() => rm(folder, { recursive: true }))
  const others = join(folder, 'others')
  await writeFile(others, '')
  await mkdir(join(folder, '.firedrill', 'worlds'), { recursive: true })
  await symlink(others, join(folder, '.firedrill', 'link'))
  const ownerOf = async (...path: readonly string[]): Promise<number> => (await lstat(join(folder, ...path))).uid
  await restoreOwnership(folder)
  assert.equal(await ownerOf('.firedrill'), 0)
  await chown(folder, 54_321, 54_321)
  await restoreOwnership(folder)
  assert.deepEqual(
    [await ownerOf('.firedrill'), await ownerOf('.firedrill', 'worlds'), await ownerOf('.firedrill', 'link')],
    [54_321, 54_321, 54_321],
  )
  assert.equal(await ownerOf('others'), 0)
})
