// Containers for steering tests: one network with static addresses, the images that the world uses, and fake apps.
import assert from 'node:assert/strict'
import { fileURLToPath } from 'node:url'
import { request } from 'undici'
import { areasOf, mapSites, standardLayout } from '#schema/topology/layout.ts'
import { lastOctet, siteHosts } from '#services/shared/site-addresses.ts'
import { ports as sitePorts, type Region, type Site } from '#schema/topology/sites.ts'
import { type AgentStatus, agentStatus, type Origins, type TrafficOverrides } from '#schema/steering/agent.ts'
import type { TimelineEvent } from '#schema/record/timeline.ts'
import { a } from '#test/fixtures/layouts.ts'
import { topologyVariable } from '#test/fixtures/reference-layouts.ts'
import { regionHosts } from '#services/shared/reference/host-numbers.ts'
import {
  eventually,
  type ImageName,
  type PublishedPort,
  Rig,
  type RigNetwork,
  type StartedRigContainer,
} from './rig.ts'
import type { FakeCounts, FakeSettings } from './steering-fake-app.ts'

export const controlToken = 'steering-test-control-token'
export const secrets = {
  control: controlToken,
  fence: 'steering-test-fence-token',
  provisioner: 'p'.repeat(32),
  postgres: 'steering-test-postgres',
}
const secretsPath = '/firedrill/secrets.json'
const fakePath = '/firedrill/steering-fake-app.ts'
const fakeControlPort = 8081

export interface StartOptions {
  readonly image: ImageName
  readonly octet: number
  readonly command?: readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  /** Ports to publish. */
  readonly ports: readonly PublishedPort[]
}

interface SteeringOptions {
  readonly site: Site
  /** The setting, in YAML form. */
  readonly steering: string | object
  /** By default, the readiness feed is used. */
  readonly healthUrl?: string
  /** Other settings of the topology, in YAML form. */
  readonly topology?: object
  readonly origins?: Partial<Origins>
}

/** The environment of an agent or a load client in front of the fake apps. */
export function steeringVariables(options: SteeringOptions): Record<string, string> {
  const { regions } = standardLayout
  const origins: Origins = {
    hosts: mapSites(regions, (region) => `gate.${region}`),
    dataSets: [{ name: 'orders', port: 8080, home: a, regions: [...regions] }],
    healthUrl: options.healthUrl ?? null,
    timeoutMs: 2900,
    ...options.origins,
  }
  return {
    ...topologyVariable({ ...options.topology, steering: options.steering }),
    FIREDRILL_SITE: options.site,
    FIREDRILL_ORIGINS: JSON.stringify(origins),
  }
}

export interface RigAgent {
  readonly container: StartedRigContainer
  status(): Promise<AgentStatus>
  /** Asserts that the call succeeds, and returns its body. */
  call(method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: object): Promise<unknown>
  /** Replaces all overrides. */
  setTraffic(overrides: Partial<TrafficOverrides>): Promise<unknown>
  events(): Promise<readonly TimelineEvent[]>
}

export interface FakeApp {
  set(settings: Partial<FakeSettings>): Promise<void>
  counts(): Promise<FakeCounts>
  /** Resets the request counts. */
  reset(): Promise<void>
  kill(): Promise<void>
  pause(): Promise<void>
  unpause(): Promise<void>
}

/** Uses static addresses, because the DNS servers return them. */
export class SteeringRig implements AsyncDisposable {
  readonly #rig: Rig
  readonly #network: RigNetwork

  private constructor(rig: Rig, network: RigNetwork) {
    this.#rig = rig
    this.#network = network
  }

  static async open(): Promise<SteeringRig> {
    const rig = await Rig.open('steering')
    return new SteeringRig(rig, await rig.network())
  }

  /** First three octets of the network's addresses. */
  get net(): string {
    return this.#network.net
  }

  async start(options: StartOptions): Promise<StartedRigContainer> {
    return this.#container(options).run()
  }

  /** Starts an area's load client, without waiting for its API. */
  startClient(options: SteeringOptions): Promise<StartedRigContainer> {
    return this.start({
      image: 'services',
      octet: lastOctet(standardLayout, options.site, 1),
      command: ['node', 'src/containers/client/main.cjs'],
      environment: { ...steeringVariables(options), FIREDRILL_MODULE: 'services/drivers/orders/clients.ts' },
      ports: [sitePorts.control],
    })
  }

  /** Starts a steering agent and waits for its API. */
  async startAgent(options: StartOptions & SteeringOptions): Promise<RigAgent> {
    const environment = { ...steeringVariables(options), ...options.environment }
    const container = await this.start({ ...options, environment, ports: [...options.ports, sitePorts.steering] })
    const call: RigAgent['call'] = async (method, path, body) => {
      const response = await request(`http://${await container.at(sitePorts.steering)}${path}`, {
        method,
        headers: { authorization: `Bearer ${controlToken}`, ...(body && { 'content-type': 'application/json' }) },
        body: JSON.stringify(body) ?? null,
      })
      const result = await response.body.json()
      assert.equal(response.statusCode, 200, JSON.stringify(result))
      return result
    }
    await eventually(`the agent in ${options.site}`, () =>
      call('GET', '/status').catch((error: unknown) => {
        if (error instanceof assert.AssertionError) throw error
      }),
    )
    return {
      container,
      call,
      status: async () => agentStatus.parse(await call('GET', '/status')),
      setTraffic: (overrides) =>
        call('PUT', '/traffic', { version: String(process.hrtime.bigint()), shifts: {}, drained: [], ...overrides }),
      events: async () => ((await call('GET', '/events')) as { events: TimelineEvent[] }).events,
    }
  }

  #container({ image, octet, command, environment, ports }: StartOptions) {
    const address = (site: Site, host: number): string => `${this.net}.${lastOctet(standardLayout, site, host)}`
    const hosts = [
      ...standardLayout.regions.flatMap((region) =>
        (['gate', 'dns'] as const).map((host) => [
          `${host}.${region}`,
          address(region, host === 'gate' ? regionHosts.gate : siteHosts.steering),
        ]),
      ),
      ...areasOf(standardLayout).flatMap((area) =>
        (['resolver', 'glb'] as const).map((host) => [`${host}.${area}`, address(area, siteHosts.steering)]),
      ),
    ]
    const container = this.#rig
      .container(image)
      .withAddress(this.#network, `${this.net}.${octet}`)
      .withHosts(Object.fromEntries(hosts))
      .withEnvironment({ FIREDRILL_SECRETS: secretsPath, ...environment })
      .withCopyContentToContainer([{ content: JSON.stringify(secrets), target: secretsPath }])
      .withExposedPorts(...ports)
      // Some Docker installations reject a higher limit.
      .withUlimits({ nofile: { soft: 1024, hard: 1024 } })
    return command === undefined ? container : container.withCommand([...command])
  }

  async startFake(region: Region): Promise<FakeApp> {
    const source = fileURLToPath(new URL('steering-fake-app.ts', import.meta.url))
    const container = await this.#container({
      image: 'services',
      octet: lastOctet(standardLayout, region, regionHosts.gate),
      command: ['node', fakePath, region],
      ports: [fakeControlPort],
    })
      .withCopyFilesToContainer([{ source, target: fakePath }])
      .run()
    const authority = await container.at(fakeControlPort)
    const sendRequest = async (method: 'GET' | 'PUT' | 'DELETE', body?: unknown): Promise<FakeCounts> => {
      const response = await request(`http://${authority}/`, { method, body: JSON.stringify(body) ?? null })
      return (await response.body.json()) as FakeCounts
    }
    // Wait.forHttp fails if Testcontainers detects that it runs in a container: it then uses the bridge's address.
    await eventually(`a response from the fake app in ${region}`, async () => sendRequest('GET').catch(() => null))
    return {
      set: async (settings) => {
        await sendRequest('PUT', settings)
      },
      counts: () => sendRequest('GET'),
      reset: async () => {
        await sendRequest('DELETE')
      },
      kill: () => container.kill(),
      pause: () => container.pause(),
      unpause: () => container.unpause(),
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#rig[Symbol.asyncDispose]()
  }
}
