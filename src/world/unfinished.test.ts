import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { test } from 'node:test'
import { makeFolder } from '#util/files.ts'
import { liveDrillFile, liveFolder, worldFolder } from './host/checkout.ts'
import { markCreationStarted } from './unfinished.ts'

void test('creating a world clears the drill state of an earlier world with that name', async (context) => {
  const world = `test-unfinished-${process.pid}`
  for (const folder of [worldFolder(world), liveFolder(world)]) {
    makeFolder(folder, 0o700)
    context.after(() => rm(folder, { recursive: true }))
  }
  await writeFile(liveDrillFile(world), '{}')
  await markCreationStarted(world, 'made')
  assert.equal(existsSync(liveDrillFile(world)), false)
})
