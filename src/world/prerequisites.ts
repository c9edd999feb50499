// Checks prerequisites for `doctor`: the Docker engine, compose, images, memory, disk space and address ranges.
import { existsSync, statfsSync } from 'node:fs'
import { availableParallelism, hostname, totalmem } from 'node:os'
import { sitesOf } from '#schema/topology/layout.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { HostConfig } from '#util/config.ts'
import { checkAddressRange, freeRangeHint } from './docker/address-range.ts'
import { findCompose } from './docker/compose.ts'
import { type Engine, probeEngine } from './docker/docker-engine.ts'
import { resizeHint } from './docker/docker-product.ts'
import { canInstallPackages } from './docker/docker-set-up.ts'
import { kernelCapabilities, kernelCapabilityNames, probeKernel } from './docker/kernel.ts'
import { installHint } from './host/platform.ts'
import { requiredImages } from './images/build-images.ts'
import { imageId } from './images/base.ts'
import { listWorlds } from './docker/world-containers.ts'
import { topologyOptions } from './topology-environment.ts'
import { imagesOf, listServices } from './registry.ts'
import { listLoopDevices } from './disks/loop-devices.ts'
import { firedrill } from './host/checkout.ts'

export interface Finding {
  readonly verdict: 'ok' | 'warning' | 'problem'
  readonly what: string
  /** Suggested fix, or null. */
  readonly fix: string | null
}

export function finding(verdict: Finding['verdict'], description: string, fix: string | null = null): Finding {
  return { verdict, what: description, fix }
}

const gibibyte = 2 ** 30
/** The memory for the WAN and the load clients. */
const testbedMemoryGiB = 1
/** The memory for a remote host's uplink, which connects the host to the WAN, and for a witness. */
const remoteMemoryGiB = 0.5
/** `building` applies if the images still have to be built. */
const neededDiskBytes = { building: 5 * gibibyte, running: 1.5 * gibibyte }

export async function checkPrerequisites(config: HostConfig, topology: Topology): Promise<readonly Finding[]> {
  const findings: Finding[] = [finding('ok', `Node ${process.version} on ${process.platform} ${process.arch}`)]
  const engineState = await probeEngine(config)
  if (engineState.state === 'ready') {
    const { engine } = engineState
    findings.push(...engineFindings(engine))
    const missing = await missingImages(engine, topology)
    findings.push(
      ...checkHostResources(engine, topology, missing.length === 0),
      ...faultFindings(engine),
      ...leakedDiskFindings(),
      imageFinding(topology, missing),
    )
    const noRange = await checkAddressRange(engine.docker, config.networkBase, sitesOf(topology).length)
    if (noRange !== null) findings.push(finding('problem', noRange, freeRangeHint))
    const worlds = await listWorlds(engine.docker)
    findings.push(finding('ok', worlds.length === 0 ? 'no world is up' : `worlds: ${worlds.join(', ')}`))
  } else {
    const self = engineState.state === 'missing' || engineState.state === 'stopped'
    const canFixAutomatically = self && canInstallPackages()
    findings.push(
      finding(
        canFixAutomatically ? 'warning' : 'problem',
        engineState.reason,
        canFixAutomatically ? `${firedrill} up fixes this automatically when run as root` : engineState.fix,
      ),
    )
    if (canFixAutomatically) findings.push(...checkHostResources(futureEngine(), topology, false))
  }
  findings.push(await composeFinding(config))
  return findings
}

type Machine = Pick<Engine, 'memoryBytes' | 'cpus' | 'machine' | 'rootFolder' | 'product'>

/** The resources that Docker will have once it is installed on this machine. */
function futureEngine(): Machine {
  const product = { name: 'Docker Engine', hasOwnMachine: false, caveat: null } as const
  return { product, memoryBytes: totalmem(), cpus: availableParallelism(), machine: hostname(), rootFolder: '/var/lib' }
}

/**
 * Checks that the Docker host has the resources for a new world. `up` refuses to start if any finding is a problem.
 * Disk space and devices of a remote host cannot be checked.
 * @param hasImages true if the images are already built
 */
export function checkHostResources(
  engine: Machine,
  topology: Topology,
  hasImages: boolean,
  host: HostFacts = thisHost(engine),
): readonly Finding[] {
  const disk = host.freeDiskBytes
  const neededDisk = hasImages ? neededDiskBytes.running : neededDiskBytes.building
  return [
    finding(
      engine.cpus >= 2 ? 'ok' : 'warning',
      `${engine.cpus} CPUs for containers`,
      engine.cpus >= 2 ? null : `CPU contention will distort the results; ${resizeHint(engine.product, 'cpu', 2)}`,
    ),
    // With `hosts`, swarm/assign-hosts.ts checks each host's memory.
    ...(topology.hosts === undefined ? [checkMemory(engine, topology)] : []),
    ...(disk === null ? [] : [checkCapacity('disk', disk, neededDisk, 'docker system df; docker image prune')]),
    ...(host.lacksTun
      ? [finding('problem', '/dev/net/tun is missing, and the WAN requires it', 'sudo modprobe tun')]
      : []),
  ]
}

/** The fields are null and false if the Docker host cannot be inspected. */
export interface HostFacts {
  readonly freeDiskBytes: number | null
  readonly lacksTun: boolean
}

/**
 * Inspects the Docker host if it is this machine. A container with Docker's socket mounted has a different host name
 * and cannot see the host's disk or devices.
 */
function thisHost({ machine, rootFolder }: Machine): HostFacts {
  if (machine !== hostname() || !existsSync(rootFolder)) return { freeDiskBytes: null, lacksTun: false }
  const { bavail, bsize } = statfsSync(rootFolder)
  return { freeDiskBytes: bavail * bsize, lacksTun: !existsSync('/dev/net/tun') }
}

function engineFindings({ product, version, endpoint, details }: Engine): readonly Finding[] {
  const description = `${product.name} ${version} at ${endpoint.host} (context ${endpoint.context}), ports published on ${endpoint.publishedAt}`
  const found = [finding('ok', description), finding('ok', details)]
  return product.caveat === null ? found : [...found, finding('warning', `${product.name}: ${product.caveat}`)]
}

export function checkMemory(engine: Machine, topology: Topology, sites = topology.regions, isHub = true): Finding {
  let processBytes = (isHub ? testbedMemoryGiB : remoteMemoryGiB) * gibibyte
  for (const service of listServices(topology)) {
    const region = topology.regions.find((name) => name === service.site)
    const isLocal = region === undefined ? isHub : sites.includes(region)
    if (!isLocal) continue
    processBytes += Math.ceil((service.memoryGiB ?? 0) * gibibyte)
  }
  // A virtual machine needs some memory for itself.
  const fix = resizeHint(engine.product, 'memory', Math.ceil(processBytes / gibibyte) + 1)
  return checkCapacity('memory for containers', engine.memoryBytes || totalmem(), processBytes, fix)
}

function checkCapacity(resource: string, availableBytes: number, neededBytes: number, fix: string): Finding {
  const enough = availableBytes >= neededBytes
  const size = `${(availableBytes / gibibyte).toFixed(1)} GiB ${resource}`
  return finding(
    enough ? 'ok' : 'problem',
    enough ? size : `${size}, need ${Number((neededBytes / gibibyte).toFixed(1))} GiB`,
    enough ? null : fix,
  )
}

export function faultFindings({ unsupportedFaults }: Engine): readonly Finding[] {
  if (unsupportedFaults.length === 0) return [finding('ok', 'all fault kinds are supported')]
  const fix = 'enable cgroup support in Docker (see docs.docker.com/engine/security/rootless), or avoid these faults'
  return unsupportedFaults.map(({ kind, reason }) =>
    finding('warning', `fault ${kind} is not supported: ${reason}`, fix),
  )
}

/** The findings about the kernel; empty without Docker. A drill probes the kernel of each of its hosts itself. */
export async function kernelFindings(config: HostConfig): Promise<readonly Finding[]> {
  const probe = await probeEngine(config)
  if (probe.state !== 'ready') return []
  const missing = await probeKernel(probe.engine.docker).catch(() => null)
  if (missing === null) return [finding('warning', 'the kernel was not probed yet', `${firedrill} doctor --smoke`)]
  return kernelCapabilityNames.map((name) => {
    const { ability, obstacle, fix } = kernelCapabilities[name]
    if (!missing.includes(name)) return finding('ok', `the kernel can ${ability}`)
    return finding('warning', `${obstacle}, so the cases that need this are not tested`, fix)
  })
}

/** Finds leaked loop devices. One outlives its world only while it is frozen, or mounted outside Docker. */
function leakedDiskFindings(): readonly Finding[] {
  return listLoopDevices()
    .filter(({ isDeleted }) => isDeleted)
    .map(({ device, world }) => {
      const fix = `reboot, or run as root: unshare -m sh -c 'mount ${device} /mnt && fsfreeze --unfreeze /mnt'`
      return finding('warning', `${device} is a leftover disk of the removed world ${world}`, fix)
    })
}

export async function missingImages(engine: Engine, topology: Topology): Promise<readonly string[]> {
  const names = requiredImages(imagesOf(topology))
  const present = await Promise.all(names.map(async (name) => imageId(engine.docker, `firedrill-${name}:latest`)))
  return names.filter((_, index) => present[index] === null)
}

function imageFinding(topology: Topology, missing: readonly string[]): Finding {
  if (missing.length === 0) return finding('ok', 'all required images are built')
  return finding(
    'warning',
    `images not built yet: ${missing.join(', ')}`,
    `${firedrill} up --build-only${topologyOptions(topology)}`,
  )
}

async function composeFinding(config: HostConfig): Promise<Finding> {
  const compose = await findCompose(config)
  if ('command' in compose) return finding('ok', `${compose.command.join(' ')} ${compose.version}`)
  return finding(compose.isInstallable ? 'warning' : 'problem', compose.reason, installHint('compose'))
}
