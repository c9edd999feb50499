import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'

const root = join(import.meta.dirname, '..', '..')

/** Includes indirect imports, which the linter does not see. */
function importsOf(entry: string): readonly string[] {
  const modules = new Set([entry])
  for (const file of modules) {
    if (!file.endsWith('.ts')) continue
    for (const [, name = ''] of readFileSync(join(root, file), 'utf8').matchAll(/ from '(\S+)'$/gm))
      modules.add(name.startsWith('.') ? join(dirname(file), name) : name.replace('#', ''))
  }
  return [...modules]
}

void test('measuring imports no registry, world, fault or file system', () => {
  const modules = importsOf('harness/measure/measure.ts')
  assert.ok(modules.includes('harness/workloads/check.ts'))
  const impure = modules.filter((name) => /^(harness\/registry|world\/|chaos\/|services\/|node:fs)/.test(name))
  assert.deepEqual(impure, [])
})
