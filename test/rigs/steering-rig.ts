// Containers for steering tests: one network with static addresses, the images that the world uses, and fake apps.
import { fileURLToPath } from 'node:url'
import { request } from 'undici'
import { areasOf, standardLayout } from '#protocol/layout.ts'
import { lastOctet } from '#protocol/site-networks.ts'
import { type Region, type Site } from '#protocol/sites.ts'
import { areaHosts, regionHosts } from '#protocol/reference/hosts.ts'
import { eventually, Rig, type PublishedPort, type RigNetwork, type StartedRigContainer } from './rig.ts'
import type { FakeCounts, FakeSettings } from './steering-fake-app.ts'

export const controlToken = 'steering-test-control-token'
const secrets = {
  control: controlToken,
  fence: 'steering-test-fence-token',
  provisioner: 'p'.repeat(32),
  postgres: 'steering-test-postgres',
}
const secretsPath = '/firedrill/secrets.json'
const fakePath = '/firedrill/steering-fake-app.ts'
const fakeControlPort = 8081

export interface StartOptions {
  readonly image: 'node' | 'glb' | 'resolver'
  readonly octet: number
  readonly command?: readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  /** Ports to publish. */
  readonly ports: readonly PublishedPort[]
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

  #container({ image, octet, command, environment, ports }: StartOptions) {
    const address = (site: Site, host: number): string => `${this.net}.${lastOctet(standardLayout, site, host)}`
    const hosts = [
      ...standardLayout.regions.flatMap((region) =>
        (['gate', 'dns'] as const).map((host) => [`${host}.${region}`, address(region, regionHosts[host])]),
      ),
      ...areasOf(standardLayout).flatMap((area) =>
        (['resolver', 'glb'] as const).map((host) => [`${host}.${area}`, address(area, areaHosts[host])]),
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
      image: 'node',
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
