import assert from 'node:assert/strict'
import type { ServerResponse } from 'node:http'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { StateBroadcaster } from './live.ts'
import type { DashboardState } from './model/state.ts'

void test('a page receives the current state, each different one, and the reason for the end', async () => {
  const live = new StateBroadcaster()
  const page = new PassThrough()
  for (const world of ['old', 'a']) live.publish({ world } as DashboardState)
  live.add(page as unknown as ServerResponse, () => {})
  for (const world of ['a', 'b']) live.publish({ world } as DashboardState)
  live.end('gone')
  assert.equal(await text(page), '{"state":{"world":"a"}}\n{"state":{"world":"b"}}\n{"ended":"gone"}\n')
})
