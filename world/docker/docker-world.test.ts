import assert from 'node:assert/strict'
import { test } from 'node:test'
import type Dockerode from 'dockerode'
import { topology } from '#protocol/topology.ts'
import { a } from '#test/fixtures/layouts.ts'
import { cpuShares, spareCpuShares } from './cpu-shares.ts'
import type { DockerGateway } from './docker-gateway.ts'
import { DockerWorld } from './docker-world.ts'

const gate = { site: a, service: 'gate' } as const

/** A world of one container. As on Docker 28, the first list after a change still has the previous state. */
function worldWith(container: { state: string; shares: number; failsToStart?: true }) {
  const calls: string[] = []
  let listed = container.state
  const docker = {
    listContainers: async () => {
      const State = listed
      listed = container.state
      const Labels = { 'firedrill.site': 'a', 'firedrill.service': 'gate' }
      return [{ Id: '1', Names: ['/gate'], Image: 'firedrill-node:latest', State, Labels }]
    },
    getContainer: () => ({
      inspect: async () => ({
        Id: '1',
        State: { Status: container.state, Running: container.state === 'running' },
        HostConfig: { CpuShares: container.shares },
      }),
      kill: async () => (container.state = 'exited'),
      update: async ({ CpuShares }: { CpuShares: number }) => calls.push(`shares ${(container.shares = CpuShares)}`),
      start: async () => {
        if (container.failsToStart) throw new Error('no space left on device')
        container.state = 'running'
        calls.push('start')
      },
    }),
  }
  const gateway = { connect: async () => ({ destroy: () => calls.push('listening') }) }
  const world = new DockerWorld({
    name: 'test',
    topology: topology.parse({}),
    secrets: { control: '', fence: '', postgres: '' },
    gateway: gateway as unknown as DockerGateway,
    docker: docker as unknown as Dockerode,
  })
  return { world, calls }
}

void test('a killed container is listed as exited when kill returns', async () => {
  const { world } = worldWith({ state: 'running', shares: cpuShares.gate })
  await world.kill([gate])
  assert.equal((await world.containers())[0]?.state, 'exited')
})

void test('a container uses only spare CPU until it listens', async () => {
  const { world, calls } = worldWith({ state: 'exited', shares: cpuShares.gate })
  await world.start([gate])
  assert.deepEqual(calls, [`shares ${spareCpuShares}`, 'start', 'listening', `shares ${cpuShares.gate}`])
})

void test('a container that a failover waits for starts at its normal priority', async () => {
  const { world, calls } = worldWith({ state: 'exited', shares: cpuShares.gate })
  await world.start([gate], 'normal')
  assert.deepEqual(calls, ['start', 'listening'])
})

void test('the priority is restored after a failed start, and by repeating an interrupted one', async () => {
  const failing = { state: 'exited', shares: cpuShares.gate, failsToStart: true } as const
  await assert.rejects(worldWith(failing).world.start([gate]), /no space/)
  assert.equal(failing.shares, cpuShares.gate)
  const { world, calls } = worldWith({ state: 'running', shares: spareCpuShares })
  await world.start([gate])
  assert.deepEqual(calls, [`shares ${cpuShares.gate}`])
})
