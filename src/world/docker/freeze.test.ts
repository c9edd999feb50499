import assert from 'node:assert/strict'
import { test } from 'node:test'
import type Dockerode from 'dockerode'
import { freeze, guardExec } from './freeze.ts'

void test('a freeze waits until an exec has started, but not until it ends, and a new exec waits for the freeze', async () => {
  const calls: string[] = []
  const container = {
    id: 'db',
    inspect: async () => ({ State: { Status: 'running' } }),
    pause: async () => calls.push('pause'),
  } as unknown as Dockerode.Container
  const exec = { inspect: async () => ({ Pid: calls.push('inspect') < 2 ? 0 : 7 }) } as Dockerode.Exec
  const exit = Promise.withResolvers<void>()
  const running = guardExec('db', exec, () => exit.promise)
  await Promise.all([freeze(container), guardExec('db', {} as Dockerode.Exec, async () => calls.push('exec'))])
  exit.resolve()
  await running
  assert.deepEqual(calls, ['inspect', 'inspect', 'pause', 'exec'])
})

for (const [dueInMs, inspections] of [
  [100, 2],
  [-100, 2],
  [20_000, 1],
  [-20_000, 1],
] as const)
  void test(`with a health check due in ${dueInMs} ms, a freeze ${inspections === 1 ? 'does not wait' : 'waits for its end'}`, async (t) => {
    t.mock.timers.enable({ apis: ['Date'], now: 100_000 })
    const ends = [Date.now() + dueInMs - 30_000, Date.now()]
    const calls: string[] = []
    async function inspect() {
      const Log = [{ End: new Date(ends[calls.push('inspect') - 1]!).toISOString() }]
      return { Config: {}, State: { Status: 'running', StartedAt: new Date(0).toISOString(), Health: { Log } } }
    }
    await freeze({ id: 'db', inspect, pause: async () => calls.push('pause') } as unknown as Dockerode.Container)
    assert.deepEqual(calls, [...Array<string>(inspections).fill('inspect'), 'pause'])
  })
