import assert from 'node:assert/strict'
import { test } from 'node:test'
import '#cli/stacks.ts'
import { standardLayout } from '#protocol/layout.ts'
import { topologyWith, wideLayout } from '#test/fixtures/layouts.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { checkSharedClock } from './one-clock.ts'

/** @param kernels per-host overrides of the kernel ID; null makes the host unresponsive */
function worldOf(
  kernels: Readonly<Record<string, string | null>>,
  layout = standardLayout,
): Pick<RunningWorld, 'gateway' | 'topology'> {
  const answer = async (host: string): Promise<unknown> => {
    const kernel = host in kernels ? kernels[host] : 'one'
    if (kernel === null) throw new Error(`${host} does not answer`)
    return { monotonicNs: '1', wallMs: 1, kernel }
  }
  const gateway = { wan: () => answer('wan'), control: (host: string) => answer(host) }
  return { gateway: gateway as unknown as RunningWorld['gateway'], topology: topologyWith(layout) }
}

void test('passes if all processes run on the same kernel', async () => {
  assert.match((await checkSharedClock(worldOf({}))).reason, /^13 processes read/)
  assert.match((await checkSharedClock(worldOf({}, wideLayout))).reason, /^20 processes read/)
})

void test('is unknown, and names the processes, if any is on another kernel or unreachable', async () => {
  const { status, reason } = await checkSharedClock(worldOf({ 'gate.b': 'two', 'client.na': null }))
  assert.equal(status, 'unknown')
  assert.match(reason, / of gate\.b, client\.na is unknown$/)
  assert.match((await checkSharedClock(worldOf({ wan: null }))).reason, / of wan is unknown$/)
})
