import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { type CallerTraffic, loadClients } from '#schema/record/traffic.ts'
import { DependencyMap } from './dependencies.ts'

function traffic(caller: string, callee: string, before: number, underLoad: number): CallerTraffic {
  const endsMs = [-3000, -2000, -1000, 0, 1000, 2000]
  const counts = endsMs.map((endMs) => (endMs > 0 ? underLoad : before))
  return {
    caller,
    endsMs,
    flows: [{ callee, protocol: 'tcp', port: 1, connections: counts, messages: counts, replies: counts }],
  }
}

test('traffic from before the load is polling only if the clients sent no requests then', () => {
  const services = [{ name: 'app' }, { name: 'db', isMember: true }] as ObservedService[]
  const span = { fromMs: 0, toMs: 2000 }
  const isExercised = (earlierRequests: number): boolean => {
    const map = new DependencyMap(services, [
      traffic(loadClients, 'app', earlierRequests, 3),
      traffic('app', 'db', 30, 30),
    ])
    return map.exercised(span, 6, span).includes('db')
  }
  assert.deepEqual([isExercised(0), isExercised(1), isExercised(3)], [false, true, true])
})
