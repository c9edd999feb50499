import '#cli/register.ts'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type Dockerode from 'dockerode'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import type { Site } from '#schema/topology/sites.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { a, na } from '#test/fixtures/layouts.ts'
import { cpuShares } from '#schema/topology/capacity.ts'
import { hosts } from '#shipped-stacks/reference/deployment/services.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { redactor } from '#util/secrets.ts'
import { spareCpuShares } from './cpu-shares.ts'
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
    redact: redactor([]),
    topology: referenceTopology.parse({}),
    secrets: { control: '', fence: '', postgres: '' },
    gateway: gateway as unknown as DockerGateway,
    docker: docker as unknown as Dockerode,
  })
  return { world, calls }
}

void test('a killed container is listed as exited when kill returns', async () => {
  const { world } = worldWith({ state: 'running', shares: hosts.gate.cpuShares })
  await world.kill([gate])
  assert.equal((await world.containers())[0]?.state, 'exited')
})

void test('a container uses only spare CPU until it listens', async () => {
  const { world, calls } = worldWith({ state: 'exited', shares: hosts.gate.cpuShares })
  await world.start([gate])
  assert.deepEqual(calls, [`shares ${spareCpuShares}`, 'start', 'listening', `shares ${hosts.gate.cpuShares}`])
})

void test('a container that a failover waits for starts at its normal priority', async () => {
  const { world, calls } = worldWith({ state: 'exited', shares: hosts.gate.cpuShares })
  await world.start([gate], 'normal')
  assert.deepEqual(calls, ['start', 'listening'])
})

void test('the priority is restored after a failed start, and by repeating an interrupted one', async () => {
  const failing = { state: 'exited', shares: hosts.gate.cpuShares, failsToStart: true } as const
  await assert.rejects(worldWith(failing).world.start([gate]), /no space/)
  assert.equal(failing.shares, hosts.gate.cpuShares)
  const { world, calls } = worldWith({ state: 'running', shares: spareCpuShares })
  await world.start([gate])
  assert.deepEqual(calls, [`shares ${hosts.gate.cpuShares}`])
})

const db = { site: plainTopology.home, service: 'db1' }
const pod = { ...db, service: 'pod-db1' }

/** A foreign container with its pod. */
function podWorld(
  states: Record<string, string>,
  podExitCode = 0,
  topology: Topology = plainTopology,
  site: Site = db.site,
) {
  const calls: string[] = []
  const startedMs: Record<string, number> = {}
  const change = (action: string, id: string, state: string): void => {
    if (states[id] === state) return
    states[id] = state
    startedMs[id] = calls.push(`${action} ${id}`)
  }
  const docker = {
    listImages: async () => [],
    listContainers: async ({ filters }: { filters: { id?: string[] } }) =>
      (filters.id ?? Object.keys(states)).map((Id) => ({
        Id,
        Names: [],
        State: states[Id],
        Labels: { 'firedrill.site': site, 'firedrill.service': Id },
      })),
    createContainer: async ({ Image, HostConfig, Labels }: Dockerode.ContainerCreateOptions) => {
      calls.push(`create ${Image} ${HostConfig?.PidMode} ${Labels?.['firedrill.world']}`)
      return { start: () => Promise.reject(new Error('not running')), remove: async () => calls.push('remove') }
    },
    getContainer: (id: string) => ({
      id,
      inspect: async () => {
        const [Status, StartedAt] = [states[id], new Date(startedMs[id] ?? 0).toISOString()]
        return {
          HostConfig: { CpuShares: cpuShares.client },
          Id: id,
          Config: { Labels: {} },
          Image: `image-of-${id}`,
          State: { Status, StartedAt, Running: Status !== 'exited' },
        }
      },
      start: async () => change('start', id, 'running'),
      update: async ({ CpuShares }: { CpuShares: number }) =>
        calls.push(`${CpuShares === spareCpuShares ? 'spare' : 'normal'} ${id}`),
      stop: async () => change('stop', id, 'exited'),
      kill: async () => {
        if (states[id] !== 'running') throw Object.assign(new Error('not running'), { statusCode: 409 })
        change('kill', id, 'exited')
      },
      logs: async () => Buffer.from('password=hunter2'),
    }),
  }
  const world = new DockerWorld({
    name: 'test',
    topology,
    redact: redactor(['hunter2']),
    secrets: { control: '', fence: '', postgres: '' },
    gateway: { connect: async () => ({ destroy: () => {} }) } as unknown as DockerGateway,
    docker: docker as unknown as Dockerode,
  })
  world.exec = async (_target, argv) => {
    calls.push(argv.join(' '))
    return { exitCode: podExitCode, stdout: '', stderr: '' }
  }
  return { world, calls }
}

void test('containers start together and Kafka keeps its priority, unless clients wait for them', async () => {
  const callsOf = async (priority: 'spare' | 'normal'): Promise<readonly string[]> => {
    const { world, calls } = podWorld({ gate: 'exited', kafka: 'exited' }, 0, referenceTopology.parse({}), a)
    await world.start([gate, { ...gate, service: 'kafka' }], priority)
    return calls.filter((call) => !call.startsWith('normal'))
  }
  assert.deepEqual(await callsOf('spare'), ['spare gate', 'start kafka', 'start gate'])
  assert.deepEqual(await callsOf('normal'), ['start gate', 'start kafka'])
})

void test('a container starts only after its pod has routes', async () => {
  const { world, calls } = podWorld({ db1: 'exited', 'pod-db1': 'exited' })
  await world.start([db])
  assert.deepEqual(calls, ['start pod-db1', 'firedrill-pod wait', 'start db1'])
  const broken = podWorld({ db1: 'exited', 'pod-db1': 'running' }, 1)
  await assert.rejects(broken.world.start([db]), /pod-db1\.us-east-1 could not set up its routes/)
  assert.deepEqual(broken.calls, ['firedrill-pod wait'])
})

void test('starting a pod restarts only containers in its previous namespace', async () => {
  const { world, calls } = podWorld({ db1: 'running', 'pod-db1': 'exited' })
  await world.start([pod])
  await world.start([pod])
  assert.deepEqual(calls, ['start pod-db1', 'firedrill-pod wait', 'kill db1', 'start db1', 'firedrill-pod wait'])
})

void test('an edge router restarts with its client, but not the reverse', async () => {
  const topology = referenceTopology.parse({ steering: 'anycast' })
  const { world, calls } = podWorld({ client: 'exited', edge: 'running' }, 0, topology, na)
  await world.start([{ site: na, service: 'client' }], 'normal')
  assert.deepEqual(calls.splice(0), ['kill edge', 'start client', 'start edge'])
  await world.kill([{ site: na, service: 'edge' }])
  await world.start([{ site: na, service: 'edge' }], 'normal')
  assert.deepEqual(calls, ['kill edge', 'start edge'])
})

void test('kill stops a container that is waiting for its restart', async () => {
  const { world } = podWorld({ db1: 'restarting' })
  await world.kill([db])
  assert.equal((await world.containers())[0]?.state, 'exited')
})

void test('the container with tools is labelled, and removed after a failure', async () => {
  const { world, calls } = podWorld({ db1: 'exited', 'pod-db1': 'running' })
  await assert.rejects(world.execWithTools(db, ['true']), /not running/)
  assert.deepEqual(calls, ['create image-of-pod-db1 container:db1 test', 'remove'])
})

void test('logs are redacted, also those of a container with a terminal', async () => {
  assert.equal(await podWorld({ db1: 'running' }).world.logs(db), 'password=***')
})
