import assert from 'node:assert/strict'
import { test } from 'node:test'
import type Dockerode from 'dockerode'
import { freeze, guardExec } from './freeze.ts'

void test('a freeze waits until an exec has started, but not until it ends, and a new exec waits for the freeze', async () => {
  const calls: string[] = []
  const container = { id: 'db', pause: async () => calls.push('pause') } as unknown as Dockerode.Container
  const exec = { inspect: async () => ({ Pid: calls.push('inspect') < 2 ? 0 : 7 }) } as Dockerode.Exec
  const exit = Promise.withResolvers<void>()
  const running = guardExec('db', exec, () => exit.promise)
  await Promise.all([freeze(container), guardExec('db', {} as Dockerode.Exec, async () => calls.push('exec'))])
  exit.resolve()
  await running
  assert.deepEqual(calls, ['inspect', 'inspect', 'pause', 'exec'])
})
