// If the identity missed a source file, an outdated watchdog could be left to heal faults injected by newer code.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { importsOf } from '#test/fixtures/imports.ts'
import { watchdogSourcePaths } from './watchdog-identity.ts'

test('the watchdog identity covers every module that the watchdog imports', () => {
  const imported = importsOf('src/cli/watchdog-process.ts').filter((file) => file.endsWith('.ts'))
  assert.ok(imported.length > 50, `the import scan found only ${imported.length} files`)
  const missed = imported.filter((file) => !watchdogSourcePaths.some((folder) => file.startsWith(`${folder}/`)))
  assert.deepEqual(missed, [])
})
