import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runSmoke } from '#test/rigs/smoke.ts'

test('doctor --smoke finds that every mechanism works', async () => {
  const { exitCode, stdout, stderr } = await runSmoke()
  assert.equal(exitCode, 0, stdout + stderr)
  assert.equal(stdout.match(/^ok .*: works$/gm)?.length, 6)
  assert.match(stdout, /^ok +firedrill \d[^]*Linux .*, cgroup v[12] .*, storage \w+/)
})
