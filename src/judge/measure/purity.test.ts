import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { test } from 'node:test'
import { importsOf } from '#test/fixtures/imports.ts'
import { shippedStacks } from '#test/rigs/core-copy.ts'
import { checkout } from '#world/host/checkout.ts'

void test('measuring and judging import no registry, world, fault or file system', () => {
  const modules = importsOf('src/judge/journal/journal.ts')
  assert.ok(modules.includes('src/judge/measure/workloads/check.ts'))
  const impure = modules.filter((name) => /^(src\/plugins\/|src\/world\/|chaos\/|services\/|node:fs)/.test(name))
  assert.deepEqual(impure, [])
})

void test('the tests of measuring, rules and diagnosis import no shipped stack', () => {
  const tests = globSync('src/{judge,explain/diagnose}/**/*.test.ts', { cwd: checkout })
  assert.ok(importsOf(...tests).includes('test/fixtures/plain-stack.ts'))
  const isShipped = (file: string): boolean => shippedStacks.some((folder) => file.startsWith(`${folder}/`))
  assert.deepEqual(
    tests.filter((file) => importsOf(file).some(isShipped)),
    [],
    'use test/fixtures/plain-stack.ts or epoch-stack.ts, or move the test to the stack',
  )
})
