import '#cli/stacks.ts'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Layout, standardLayout } from '#protocol/layout.ts'
import { areaName } from '#protocol/sites.ts'
import { smallLayout, topologyWith, wideLayout } from '#test/fixtures/layouts.ts'
import { minLatencyProblems } from './min-latency.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'

void test('minimum write latency includes the round trips to the primary and to its quorum', async () => {
  const { runbook } = await loadRunbook('region-loss', { set: [], canApprove: true })
  const messageFor = (layout: Layout, area: string): string => {
    const load = { ...runbook.load, from: [areaName.parse(area)], timeout: 1 }
    const [problem] = minLatencyProblems({ ...runbook, load, topology: topologyWith(layout) })
    return problem !== undefined && 'message' in problem ? problem.message : ''
  }
  assert.match(messageFor(smallLayout, 'na'), /network latency of a write from na\. Use more than 20 ms\.$/)
  assert.match(messageFor(standardLayout, 'na'), /network latency of a write from na\. Use more than 100 ms\.$/)
  assert.match(messageFor(wideLayout, 'sa'), /network latency of a write from sa\. Use more than 180 ms\.$/)
})
