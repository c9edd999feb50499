// If the identity missed a source file, an outdated watchdog could be left to heal faults injected by newer code.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'
import { watchdogSourcePaths } from './watchdog-identity.ts'

/** Returns `file` and the project files that it imports, transitively. */
function importedBy(file: string, seen = new Set<string>()): ReadonlySet<string> {
  if (seen.has(file)) return seen
  seen.add(file)
  for (const [, name] of readFileSync(join(checkout, file), 'utf8').matchAll(
    /^(?:import|export|\})(?:.* from)? '([#.][^']+\.ts)'/gm,
  )) {
    if (name === undefined) continue
    importedBy(name.startsWith('#') ? name.slice(1) : relative('', join(dirname(file), name)), seen)
  }
  return seen
}

test('the watchdog identity covers every module that the watchdog imports', () => {
  const imported = importedBy('src/cli/watchdog-process.ts')
  assert.ok(imported.size > 50, `the import scan found only ${imported.size} files`)
  const missed = [...imported].filter((file) => !watchdogSourcePaths.includes(file.split('/')[0] ?? ''))
  assert.deepEqual(missed, [])
})
