import assert from 'node:assert/strict'
import { test } from 'node:test'
import { plainTopology as topology } from '#test/fixtures/plain-stack.ts'
import { targetsOf } from '#world/docker/world-containers.ts'
import type { ContainerFacts } from '#world/running-world.ts'
import { formatStatus } from './status-screen.ts'

test('the status of any stack shows roles and problems, and only pods that are down', () => {
  const containers = targetsOf(topology).map(
    (each) => ({ ...each, state: each.service.endsWith('db2') ? 'exited' : 'running' }) as ContainerFacts,
  )
  const dataSets = [
    { name: 'main', members: [{ site: topology.home, service: 'db1', role: 'primary' }], problems: ['db2 is down'] },
  ] as const
  const text = formatStatus({ world: 'w', topology, containers, dataSets, faults: [], nowNs: '0', wanReason: null })
  assert.match(text, /^world w: three database servers; 6 of 7 containers running\nPROBLEM: db2 is down\n/)
  assert.match(text, /region us-east-1\n +containers +db1 client\n +roles +db1 primary\n/)
  assert.match(text, /containers +pod-db2 \(EXITED\) db2 \(EXITED\) client\n/)
})
