import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { test } from 'node:test'
import { makeFolder } from '#runtime/make-folder.ts'
import { worldFolder } from './host/checkout.ts'
import { liveDrillFile, liveFolder } from './host/world-files.ts'
import { noteMaking } from './unfinished.ts'

void test('a new world has no last drill, whatever had its name before', async (context) => {
  const world = `test-unfinished-${process.pid}`
  for (const folder of [worldFolder(world), liveFolder(world)]) {
    makeFolder(folder, 0o700)
    context.after(() => rm(folder, { recursive: true }))
  }
  await writeFile(liveDrillFile(world), '{}')
  await noteMaking(world, 'made')
  assert.equal(existsSync(liveDrillFile(world)), false)
})
