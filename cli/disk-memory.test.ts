import assert from 'node:assert/strict'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { test } from 'node:test'
import { firedrillInProcess } from '#test/rigs/in-process.ts'

test('validate and a dry run refuse disks that would fill the memory', async (context) => {
  process.env['DOCKER_HOST'] = 'unix:///nonexistent/docker.sock'
  const totalmem = context.mock.method(os, 'totalmem', () => 8 * 2 ** 30)
  syncBuiltinESMExports()
  context.after(() => {
    totalmem.mock.restore()
    syncBuiltinESMExports()
  })
  for (const command of [['validate'], ['run', '--dry-run']]) {
    const run = (disk: string) => firedrillInProcess(...command, 'region-loss', '--set', `topology.disk=${disk}`)
    const { exitCode, stdout, stderr } = await run('2GiB')
    assert.deepEqual([exitCode, stdout], [3, ''])
    assert.match(stderr, /8\.0 GiB memory for containers, need 12 GiB; lower topology\.disk/)
    assert.equal((await run('1GiB')).exitCode, 0)
  }
})
