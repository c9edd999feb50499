import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { topology } from '#protocol/topology.ts'
import { sitesFor } from './validate.ts'

void test('a runbook takes the attachments of a world, unless it has an app of its own', async (context) => {
  const folder = await mkdtemp(join(tmpdir(), 'sites-for-'))
  context.after(() => rm(folder, { recursive: true }))
  const taken = async (text: string): Promise<unknown> => {
    const file = join(folder, 'book.yaml')
    await writeFile(file, text)
    return (await sitesFor(file, topology.parse({ attachments: true }))).attachments
  }
  assert.equal(await taken('title: Any\n'), true)
  assert.equal(await taken('topology: { app: my-app }\n'), undefined)
})
