import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RunningWorld } from '#world/running-world.ts'
import { EventFollower } from './probes.ts'

/** A data set whose process returns these events, or does not respond if `reasons` is null. */
function worldWith(reasons: readonly string[] | null): RunningWorld {
  const control = async (_host: string, { path }: { path: string }): Promise<object> => {
    if (reasons === null) throw new Error('no answer')
    return { next: reasons.length, events: reasons.slice(Number(path.split('=')[1])).map((reason) => ({ reason })) }
  }
  return { gateway: { control }, topology: {} } as unknown as RunningWorld
}

void test('each event is fetched once per data set, even after a timeout or a restart', async () => {
  const followed = new EventFollower()
  const fetched = async (orders: readonly string[] | null, stock: readonly string[]): Promise<string> =>
    (
      await Promise.all(
        [orders, stock].map((reasons, port) => followed.fetch(worldWith(reasons), 'controller.a', port)),
      )
    )
      .flat()
      .map(({ reason }) => reason)
      .join()
  assert.equal(await fetched(['o1', 'o2'], ['s1']), 'o1,o2,s1')
  assert.equal(await fetched(null, ['s1', 's2']), 's2')
  assert.equal(await fetched(['o1', 'o2', 'o3'], ['again']), 'o3')
  assert.equal(await fetched(['o1', 'o2', 'o3'], ['again']), 'again')
})
