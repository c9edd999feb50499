import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runProcess } from './child-process.ts'

test('a missing program gives exit code 127 and an error message', async () => {
  const { exitCode, stderr } = await runProcess(['/nonexistent/program', 'x'], { silentMs: 60_000 })
  assert.equal(exitCode, 127)
  assert.match(stderr, /^spawn \/nonexistent\/program ENOENT\n$/)
})

test('kills a silent program, but not one that keeps producing output', async () => {
  const silent = await runProcess(['sh', '-c', 'echo begun; sleep 20; :'], { silentMs: 300 })
  assert.equal(silent.exitCode, 1)
  assert.equal(silent.stdout, 'begun\n')
  assert.equal(silent.stderr, 'error: sh produced no output for 0.3 s and was killed\n')
  const talking = await runProcess(['sh', '-c', 'for each in 1 2 3 4 5 6; do echo $each; sleep 0.5; done'], {
    silentMs: 2500,
  })
  assert.equal(talking.exitCode, 0)
})

test('kills a program that prints too many bytes or lines', async () => {
  for (const script of ['head -c 70000000 /dev/zero', 'yes | head -n 1100000']) {
    const { exitCode, stderr } = await runProcess(['sh', '-c', script])
    assert.deepEqual([exitCode, stderr], [1, 'error: sh produced too much output and was killed\n'])
  }
})
