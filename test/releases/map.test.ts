import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { readSavedMap } from '#features/map/saved-map.ts'
import { listArchives, unpack, upgradeAdvice } from './frozen.ts'

for (const archive of listArchives('map-baseline'))
  test(`the saved map of ${archive} can be read, unlike that of a newer release`, async () => {
    using frozen = unpack(archive)
    const [file] = frozen.find('firedrill-map.yaml') as [string]
    const saved = await readSavedMap(file)
    assert.deepEqual([saved?.dependencies, Object.keys(saved!.cases)], [['app -> prices'], ['app-prices-reset']])
    writeFileSync(file, 'schemaVersion: 1000\nrows: []\n')
    await assert.rejects(readSavedMap(file), upgradeAdvice)
  })
