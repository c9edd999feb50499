import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { shippedStacks } from '#test/rigs/core-copy.ts'

const root = join(import.meta.dirname, '../../..')

const { imports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { imports: Record<string, string> }

function resolveAlias(name: string): string {
  const [alias, ...rest] = name.split('/')
  const target = imports[`${alias}/*`]
  return target === undefined ? name : join(dirname(target), ...rest)
}

/** Includes indirect imports, which the linter does not see. */
function importsOf(...entries: readonly string[]): readonly string[] {
  const modules = new Set(entries)
  for (const file of modules) {
    if (!/\.tsx?$/.test(file)) continue
    for (const [, name = ''] of readFileSync(join(root, file), 'utf8').matchAll(
      /(?: from |^import |\bimport\()'(\S+)'/gm,
    ))
      modules.add(name.startsWith('.') ? join(dirname(file), name) : resolveAlias(name))
  }
  return [...modules]
}

void test('measuring and judging import no registry, world, fault or file system', () => {
  const modules = importsOf('src/harness/journal/journal.ts')
  assert.ok(modules.includes('src/harness/workloads/check.ts'))
  const impure = modules.filter((name) =>
    /^(src\/harness\/registry|src\/world\/|chaos\/|services\/|node:fs)/.test(name),
  )
  assert.deepEqual(impure, [])
})

void test('the tests of measuring, rules and diagnosis import no shipped stack', () => {
  const tests = globSync('src/harness/{measure,rules,journal,workloads,diagnose}/**/*.test.ts', { cwd: root })
  assert.ok(importsOf(...tests).includes('test/fixtures/plain-stack.ts'))
  const isShipped = (file: string): boolean => shippedStacks.some((folder) => file.startsWith(`${folder}/`))
  assert.deepEqual(
    tests.filter((file) => importsOf(file).some(isShipped)),
    [],
    'use test/fixtures/plain-stack.ts or epoch-stack.ts, or move the test to the stack',
  )
})
