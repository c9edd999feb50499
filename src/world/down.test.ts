// Tests world removal against an in-memory Docker.
import assert from 'node:assert/strict'
import { afterEach, beforeEach, mock, test } from 'node:test'
import type Dockerode from 'dockerode'
import { EnvironmentError } from '#util/errors.ts'
import { siteLabel } from '#schema/world/labels.ts'
import { freeProjectName } from './docker/compose.ts'
import { removeWorld } from './down.ts'

const endpointsError = 'error while removing network: network n has active endpoints'

interface FakeNetwork {
  readonly name: string
  /** Number of containers that `inspect` reports. */
  readonly containers: number
  /** Number of removal attempts that fail. */
  refusals: number
  readonly refusal?: string
  /** The network disappears just before it is inspected. */
  readonly isFleeting?: true
}

/** The Docker API subset that `down` and `up` use, with Docker's real error messages. */
class FakeDocker {
  /** Maps container names to sites. */
  readonly containers = new Map<string, string | null>()
  /** Sites with a removal in progress. */
  readonly ending: string[] = []
  readonly endedTogether: string[] = []
  readonly volumes = new Set<string>()
  readonly networks = new Map<string, FakeNetwork>()
  tries = 0

  readonly port = {
    listContainers: async () =>
      [...this.containers].map(([name, site]) => ({
        Id: name,
        Names: [`/${name}`],
        Image: name === 'evidence' ? 'crash-of:monday' : 'firedrill-node:latest',
        ImageID: name,
        HostConfig: { NetworkMode: 'site' },
        Labels: site === null ? {} : { [siteLabel]: site },
      })),
    listImages: async () => [{ Id: 'evidence' }],
    listNetworks: async () => [...this.networks.values()].map(({ name }) => ({ Id: name, Name: name })),
    listVolumes: async () => ({ Volumes: [...this.volumes].map((name) => ({ Name: name })) }),
    getContainer: (name: string) => ({ remove: async () => this.#removeContainer(name) }),
    getVolume: (name: string) => ({
      remove: async () => this.volumes.delete(name),
      inspect: () => Promise.reject(Object.assign(new Error(name), { statusCode: 404 })),
    }),
    getNetwork: (name: string) => ({
      remove: async () => this.#removeNetwork(name),
      inspect: async () => this.#inspectNetwork(name),
    }),
  } as unknown as Dockerode

  async #removeContainer(name: string): Promise<void> {
    // The WAN is on every site's network.
    const site = this.containers.get(name) ?? 'wan'
    if (this.ending.includes(site) || (this.ending.length > 0 && [site, ...this.ending].includes('wan')))
      this.endedTogether.push(name)
    this.ending.push(site)
    await Promise.resolve()
    this.ending.splice(this.ending.indexOf(site), 1)
    this.containers.delete(name)
  }

  #inspectNetwork(name: string): unknown {
    const network = this.networks.get(name)
    if (network?.isFleeting === true) this.networks.delete(name)
    if (network === undefined || network.isFleeting === true)
      throw Object.assign(new Error('no such network'), { statusCode: 404 })
    return { Containers: Object.fromEntries(Array.from({ length: network.containers }, (_, index) => [index, {}])) }
  }

  #removeNetwork(name: string): void {
    const network = this.networks.get(name)
    if (network === undefined) throw Object.assign(new Error('no such network'), { statusCode: 404 })
    this.tries += 1
    if (network.refusals > 0) {
      network.refusals -= 1
      throw Object.assign(new Error(network.refusal ?? endpointsError), { statusCode: 403 })
    }
    this.networks.delete(name)
  }
}

let docker: FakeDocker
beforeEach(() => {
  docker = new FakeDocker()
  let nowMs = 0
  mock.method(performance, 'now', () => nowMs)
  // Timers fire immediately and advance the mocked clock.
  mock.method(globalThis, 'setTimeout', (work: () => void, ms = 0) => {
    nowMs += ms
    queueMicrotask(work)
  })
})
afterEach(() => mock.reset())

const has = (network: FakeNetwork): unknown => docker.networks.set(network.name, network)

test('removes all resources with the world label', async () => {
  docker.containers.set('app', 'a').set('wan', null)
  docker.volumes.add('secrets')
  has({ name: 'firedrill-x_site-a', containers: 0, refusals: 0 })
  assert.deepEqual(await removeWorld(docker.port, 'test-x'), {
    containers: 2,
    networks: 1,
    volumes: 1,
    stuckNetworks: [],
  })
})

test('keeps a container started from a docker commit copy', async () => {
  docker.containers.set('app', 'a').set('evidence', 'a')
  assert.equal((await removeWorld(docker.port, 'test-x')).containers, 1)
  assert.deepEqual([...docker.containers.keys()], ['evidence'])
})

test('never removes two containers of one network at the same time', async () => {
  for (const site of ['a', 'b', 'na'])
    for (const service of ['x', 'y', 'z']) docker.containers.set(`${service}.${site}`, site)
  docker.containers.set('wan', null)
  assert.equal((await removeWorld(docker.port, 'test-x')).containers, 10)
  assert.deepEqual(docker.endedTogether, [])
})

test('retries a network that is temporarily busy', async () => {
  has({ name: 'firedrill-x_site-a', containers: 0, refusals: 3 })
  assert.deepEqual((await removeWorld(docker.port, 'test-x')).stuckNetworks, [])
  assert.equal(docker.tries, 4)
})

test('reports a network with miscounted endpoints and removes everything else', async () => {
  docker.containers.set('app', 'a')
  docker.volumes.add('secrets')
  has({ name: 'firedrill-x_site-a', containers: 0, refusals: Infinity })
  has({ name: 'firedrill-x_site-b', containers: 0, refusals: 0 })
  const removed = await removeWorld(docker.port, 'test-x')
  assert.deepEqual(removed, { containers: 1, networks: 1, volumes: 1, stuckNetworks: ['firedrill-x_site-a'] })
})

test('fails with a hint if a container is still attached to a network', async () => {
  has({ name: 'firedrill-x_site-a', containers: 1, refusals: Infinity })
  await assert.rejects(
    removeWorld(docker.port, 'test-x'),
    (error) =>
      error instanceof EnvironmentError &&
      /Remaining: firedrill-x_site-a \(.*active endpoints\); run the same command again/.test(error.message),
  )
})

test('fails if a network cannot be removed for another reason', async () => {
  has({ name: 'firedrill-x_site-a', containers: 0, refusals: Infinity, refusal: 'the disk is on fire' })
  await assert.rejects(removeWorld(docker.port, 'test-x'), /Remaining: firedrill-x_site-a \(the disk is on fire\)/)
})

test('a network that disappears during inspection is not stuck', async () => {
  has({ name: 'firedrill-x_site-a', containers: 0, refusals: Infinity, isFleeting: true })
  assert.deepEqual((await removeWorld(docker.port, 'test-x')).stuckNetworks, [])
})

test('chooses a project name that has no leftover network', async () => {
  assert.equal(await freeProjectName([docker.port], 'x'), 'firedrill-x')
  has({ name: 'firedrill-x_site-a', containers: 0, refusals: Infinity })
  assert.equal(await freeProjectName([docker.port], 'x'), 'firedrill-x-2')
  has({ name: 'firedrill-x-2_site-c', containers: 0, refusals: Infinity })
  assert.equal(await freeProjectName([docker.port], 'x'), 'firedrill-x-3')
})

test('networks of a world with a similar name do not block the project name', async () => {
  has({ name: 'firedrill-x-y_site-a', containers: 0, refusals: 0 })
  assert.equal(await freeProjectName([docker.port], 'x'), 'firedrill-x')
})
