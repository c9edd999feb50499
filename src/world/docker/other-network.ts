// Detects when this process cannot reach ports published on Docker's loopback address because it is in another network
// namespace, such as a CI container with Docker's socket mounted.
import { release } from 'node:os'
import { tryReadFile } from '#util/files.ts'
import type { Endpoint } from './docker-endpoint.ts'
import type { DockerProduct } from './docker-product.ts'
import { ignoreStatus } from './docker-client.ts'
import type Dockerode from 'dockerode'

export interface NetworkFacts {
  readonly endpoint: Endpoint
  readonly product: DockerProduct
  /** Kernel release of the Docker host. */
  readonly kernel: string
  /** Kernel release that this process runs on. */
  readonly ownKernel: string
  readonly ownAddresses: readonly string[]
  /** Gateway address of Docker's default bridge, or null if there is none. */
  readonly bridge: string | null
}

/**
 * Returns the problem and a fix if published ports are known to be unreachable, otherwise null. If Docker runs on this
 * kernel but its bridge address is not local, it must be in another network namespace.
 */
export function detectNamespaceMismatch(facts: NetworkFacts): { readonly reason: string; readonly fix: string } | null {
  const { endpoint, product, bridge } = facts
  const isNotApplicable = endpoint.isHostExplicit || endpoint.options.socketPath === undefined || product.hasOwnMachine
  if (isNotApplicable || bridge === null || facts.kernel !== facts.ownKernel) return null
  if (facts.ownAddresses.includes(bridge)) return null
  return {
    reason: `Docker at ${endpoint.host} is in another network namespace (its bridge address ${bridge} is not local), so its ports are not reachable on localhost`,
    fix: `set the address of the Docker host, for example FIREDRILL_HOST=${bridge}`,
  }
}

/** Runs `detectNamespaceMismatch` for this process. @throws Error if Docker does not respond */
export async function checkNetworkNamespace(options: {
  readonly docker: Dockerode
  readonly endpoint: Endpoint
  readonly product: DockerProduct
  readonly kernel: string
}): Promise<{ readonly reason: string; readonly fix: string } | null> {
  if (process.platform !== 'linux') return null
  const ownAddresses = localAddresses()
  if (ownAddresses === null) return null
  return detectNamespaceMismatch({
    ...options,
    ownKernel: release(),
    ownAddresses,
    bridge: await bridgeOf(options.docker),
  })
}

async function bridgeOf(docker: Dockerode): Promise<string | null> {
  const bridge = await docker.getNetwork('bridge').inspect().catch(ignoreStatus(404))
  const config = bridge?.IPAM?.Config?.find(({ Subnet }) => Subnet?.includes('.'))
  // Until a container has used the bridge, Docker reports only the subnet.
  return config?.Gateway ?? config?.Subnet?.replace(/\.\d+\/\d+$/, '.1') ?? null
}

/**
 * Returns the local IPv4 addresses from the kernel's routing table, or null if it is unreadable.
 * `os.networkInterfaces()` would omit a bridge that has no containers.
 */
function localAddresses(): readonly string[] | null {
  const table = tryReadFile('/proc/net/fib_trie')
  if (table === null) return null
  return [...table.matchAll(/\|-- (\S+)\n\s+\/32 host LOCAL/g)].map(([, address = '']) => address)
}
