import assert from 'node:assert/strict'
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import type { ResponseChange } from '#schema/load/responses.ts'
import { readSourceFile } from '#stacks/plugin.ts'
import { saveCondition } from './error-pages.ts'

async function save(yaml: string, change: Partial<ResponseChange>, overrides: string[] = []): Promise<string> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-conditions-'))
  const path = join(folder.path, 'firedrill.yaml')
  await writeFile(path, yaml)
  const common = {
    request: 'check',
    step: 0,
    status: 200,
    kind: 'error-page',
    text: '',
    missing: '',
    isLearned: true,
  } as const
  await saveCondition(await readSourceFile(path, overrides), { ...common, condition: { contains: 'A: b' }, ...change })
  return readFile(path, 'utf8')
}

test('a condition is added to its request, and the comments remain', async () => {
  const steps = 'workload:\n  check:\n    - get: a # form\n    - post: b # save\n'
  assert.equal(
    await save(`${steps}  # next\n  read: { get: c }\n`, { step: 1 }),
    `${steps}      contains: "A: b" # firedrill saw an error page with status 200.\n  # next\n  read: { get: c }\n`,
  )
  assert.equal(
    await save('workload:\n  requests:\n    home: { get: a } # reaches db\n', { request: 'home' }),
    "workload:\n  requests:\n    home: { get: a, contains: 'A: b' } # reaches db\n",
  )
})

test('a further error text joins the known ones', async () => {
  for (const stated of [' Oops', ' [Oops]', '\n      - Oops'])
    assert.match(
      await save(`workload:\n  check:\n    lacks:${stated}\n    get: a\n`, { condition: { lacks: ['Down'] } }),
      /lacks:\s+\[ Oops, Down \]\n {4}get: a\n$/,
    )
})

test('a stated condition and a workload from --set are left alone', async () => {
  await assert.rejects(save('workload: { check: { get: a, contains: x } }', {}), /was edited/)
  await assert.rejects(
    save('workload: { check: { get: a } }', {}, ['workload.check.get=b']),
    /--set changes its workload.*to workload.check yourself:\ncontains: "A: b"/,
  )
})
