import assert from 'node:assert/strict'
import { test } from 'node:test'
import { QuietTime } from './quiet-time.ts'

test('a step waits for the work in progress, and no work begins until it has ended', async () => {
  const quietTime = new QuietTime()
  const events: string[] = []
  const [began, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  void quietTime
    .use(async () => {
      began.resolve()
      await mayEnd.promise
      events.push('work')
      throw new Error('failed')
    })
    .catch(() => {})
  await began.promise
  const turn = quietTime.interrupt().finally(() => events.push('step'))
  const skipped = quietTime.use(async () => events.push('during the step'))
  mayEnd.resolve()
  assert.equal(await skipped, undefined)
  ;(await turn)[Symbol.dispose]()
  assert.equal(await quietTime.use(async () => 'later'), 'later')
  assert.deepEqual(events, ['work', 'step'])
})
