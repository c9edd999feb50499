// Measures the paths between the hub and the remote hosts, with temporary containers and overlay networks.
import { randomUUID } from 'node:crypto'
import { addAbortListener } from 'node:events'
import { settleAllOrThrow } from '#util/all-done.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { pollFor } from '#util/wait.ts'
import { runInContainer } from '../docker/docker-output.ts'
import type { Host } from './assign-hosts.ts'
import { createOverlay, type Overlay, retryAttachment } from './overlay.ts'
import { probeImage } from './send-images.ts'
import type Dockerode from 'dockerode'

const labels = { 'firedrill.probe': '' }
/** If this process is killed, the containers remove themselves after this time, and a later probe removes the rest. */
const lifetimeS = 90
export const toolsImage = 'firedrill-pod:latest'

const routeMtus = `for to; do cat /sys/class/net/$(ip route get $to | sed -n 's/.* dev \\([^ ]*\\).*/\\1/p')/mtu; done`
/**
 * Waits up to $2 seconds for the address $1 to answer a ping. Prints the MTU, the shortest round trip, and the packet
 * sizes that get through.
 */
const measurePath = `to=$1; mtu=$(cat /sys/class/net/eth0/mtu)
passes() { ping -c 3 -i 0.02 -W 1 -s $(($1 - 28)) $to >/dev/null && echo $1; }
for _ in $(seq $2); do passes 100 && break; done | grep -q . || exit
echo $mtu $(ping -q -c 10 -i 0.02 -W 1 $to | sed -n 's|.* = \\([0-9.]*\\)/.*|\\1|p')
passes $mtu || { for size in $(seq $mtu -10 1000); do passes $size & done; wait; }`
/** Prints `src A dst B` for each IPsec association that has carried packets, and none of its keys. */
const usedAssociations = `ip -s -o xfrm state | grep -E 'bytes., [1-9][0-9]*.packets' | grep -oE '^src [^ ]+ dst [0-9a-f.:]+'`

/** `mtu` is the largest packet that passed, which is `excessBytes` less than the overlay's MTU. */
type Path = Readonly<{ roundTripMs: number; mtu: number; excessBytes: number }>
type Probe = Readonly<{ hub: Host; remotes: readonly Host[]; signal: AbortSignal }>
type Options = Pick<Overlay, 'encrypted' | 'underlayMtu'> & { waitS: number }
type Cleanup = AsyncDisposableStack

async function startShell(cleanup: Cleanup, host: Host, network: string, signal: AbortSignal, image = probeImage) {
  const fail = (cause: unknown): never => {
    throw new EnvironmentError(`the network probe failed on host ${host.name}: ${messageOf(cause)}`, { cause })
  }
  const CapAdd = [image === toolsImage ? 'NET_ADMIN' : 'NET_RAW']
  const HostConfig = { NetworkMode: network, AutoRemove: true, CapDrop: ['ALL'], CapAdd }
  const options = { Image: image, Cmd: ['sleep', String(lifetimeS)], Labels: labels, HostConfig }
  const container = await host.engine.docker.createContainer(options).catch(fail)
  cleanup.defer(() => remove(container))
  await retryAttachment(() => container.start()).catch(fail)
  signal.throwIfAborted()
  cleanup.use(addAbortListener(signal, () => void container.kill().catch(() => {})))
  const limits = { what: 'it did not finish', limitMs: lifetimeS * 1000, variables: [], maxBytes: undefined }
  const run = async (script: string, ...args: string[]): Promise<string> =>
    (await runInContainer(container, ['sh', '-c', script, 'sh', ...args], limits).catch(fail)).stdout.trim()
  return { run, address: (await container.inspect().catch(fail)).NetworkSettings.Networks[network]?.IPAddress ?? '' }
}

/**
 * Removes a resource, with retries, because Swarm considers a network in use for a moment after its last container is
 * gone.
 */
async function remove(resource: Dockerode.Container | Dockerode.Network): Promise<void> {
  const isFinal = ({ statusCode = 404 }): boolean => statusCode === 404
  await pollFor(() => resource.remove({ force: true }).then(() => true, isFinal), 10_000)
}

/** Each host deletes its copy of an overlay some time after the manager has confirmed the removal. */
async function waitUntilGone({ engine }: Host, network: string): Promise<void> {
  const list = () => engine.docker.listNetworks({ filters: { name: [network] } }).catch(() => [])
  await pollFor(async () => (await list()).length === 0, 30_000)
}

/** Returns the smallest MTU of the interfaces between the hub and the remote hosts, at most 1500. */
export async function readUnderlayMtu({ hub, remotes, signal }: Probe): Promise<number> {
  const mtus = [hub, ...remotes].map(async (host) => {
    await using cleanup = new AsyncDisposableStack()
    const peers = (host === hub ? remotes : [hub]).map(({ swarm }) => swarm.NodeAddr)
    return (await (await startShell(cleanup, host, 'host', signal)).run(routeMtus, ...peers)).split('\n')
  })
  await settleAllOrThrow(mtus)
  return Math.min(1500, ...(await Promise.all(mtus)).flat().filter(Boolean).map(Number))
}

/** Returns the path to each remote host; null if packets do not arrive within `waitS`, or are not encrypted as required. */
export async function probeOverlay({ hub, remotes, signal }: Probe, options: Options): Promise<(Path | null)[]> {
  const stale = { filters: { label: Object.keys(labels), until: [`${lifetimeS}s`] } }
  // Remove the leftovers of killed probes. Errors are ignored, because Docker refuses to prune while another client
  // does.
  await Promise.allSettled([hub, ...remotes].map(({ engine }) => engine.docker.pruneContainers(stale)))
  await hub.engine.docker.pruneNetworks(stale).catch(() => {})
  await using cleanup = new AsyncDisposableStack()
  const name = `firedrill-probe-${randomUUID().slice(0, 8)}`
  for (const host of [hub, ...remotes]) cleanup.defer(() => waitUntilGone(host, name))
  cleanup.adopt(await createOverlay(hub.engine.docker, { ...options, name, labels, internal: true }), remove)
  const starting = [hub, ...remotes].map((host) => startShell(cleanup, host, name, signal))
  await settleAllOrThrow(starting)
  const [source, ...targets] = await Promise.all(starting)
  const outputs = await Promise.all(targets.map(({ address }) => source!.run(measurePath, address, `${options.waitS}`)))
  const paths = outputs.map(parsePath)
  if (!options.encrypted || !paths.some(Boolean)) return paths
  // Verify that IPsec carried the packets. Docker only logs a failure to set it up, and may then send clear text.
  const used = await (await startShell(cleanup, hub, 'host', signal, toolsImage)).run(usedAssociations)
  return remotes.map(({ swarm }, index) => (isEncrypted(used, swarm.NodeAddr) ? paths[index]! : null))
}

export function parsePath(output: string): Path | null {
  const [overlayMtu = 0, roundTripMs = 0, ...sizes] = output.split(/\s+/).map(Number)
  const mtu = Math.max(...sizes)
  return sizes.length === 0 ? null : { roundTripMs, mtu, excessBytes: overlayMtu - mtu }
}

export function isEncrypted(associations: string, address: string): boolean {
  return associations.includes(`src ${address} `) && `${associations}\n`.includes(`dst ${address}\n`)
}
