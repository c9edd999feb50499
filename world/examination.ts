// Looks at the machine for `doctor`: engine, compose, images, room, worlds.
import { statfsSync, existsSync } from 'node:fs'
import { availableParallelism, hostname, totalmem } from 'node:os'
import { faultKinds } from '#protocol/faults.ts'
import { type Layout, standardLayout } from '#protocol/layout.ts'
import type { Topology } from '#protocol/topology.ts'
import type { HostConfig } from '#runtime/config.ts'
import { freeRange, whyNoRange } from './docker/address-range.ts'
import { findCompose } from './docker/compose.ts'
import { type Engine, probeEngine } from './docker/docker-engine.ts'
import { canInstallPackages, findProgram } from './docker/docker-set-up.ts'
import { requiredImages } from './images/build-images.ts'
import { imageId } from './images/base.ts'
import { listWorlds } from './docker/world-containers.ts'

export interface Finding {
  readonly verdict: 'ok' | 'warning' | 'problem'
  readonly what: string
  /** The command that mends it, or null. */
  readonly mend: string | null
}

const gibibyte = 2 ** 30
type Planned = Layout & Partial<Pick<Topology, 'more-data-sets'>>

/**
 * Containers use 1.3 GiB with three regions, 1.9 with a second data set, and 2.6 with five regions. A machine of 3 or 4 GiB has a little
 * less for programs.
 */
function neededMemoryBytes({ regions, 'more-data-sets': further = {} }: Planned): number {
  return (1.35 + (0.45 + 0.2 * Object.keys(further).length) * regions.length) * gibibyte
}
/** To build the images and run a world; and where they are there. */
const neededDiskBytes = { building: 5 * gibibyte, running: 1.5 * gibibyte }

export async function examine(config: HostConfig): Promise<readonly Finding[]> {
  const ok = (what: string): Finding => ({ verdict: 'ok', what, mend: null })
  const findings: Finding[] = [ok(`Node ${process.version} on ${process.platform} ${process.arch}`)]
  const engineState = await probeEngine(config)
  if (engineState.state === 'ready') {
    const { engine } = engineState
    findings.push(...engineFindings(engine))
    const missing = await missingImages(engine)
    findings.push(
      ...machineNeeds(engine, standardLayout, missing.length === 0),
      ...faultFindings(engine),
      imageFinding(missing),
    )
    const noRange = await whyNoRange(engine.docker, config.networkBase, standardLayout)
    if (noRange !== null) findings.push({ verdict: 'problem', what: noRange, mend: freeRange })
    const worlds = await listWorlds(engine.docker)
    findings.push(ok(worlds.length === 0 ? 'no world is up' : `worlds: ${worlds.join(', ')}`))
  } else {
    const self = engineState.state === 'missing' || engineState.state === 'stopped'
    const byItself = self && canInstallPackages()
    findings.push({
      verdict: byItself ? 'warning' : 'problem',
      what: engineState.reason,
      mend: byItself ? './firedrill up does it (as root)' : engineState.mend,
    })
    if (byItself) findings.push(...machineNeeds(futureEngine(), standardLayout, false))
  }
  findings.push(await composeFinding(config))
  return findings
}

/** What of an engine tells of its machine. */
type Machine = Pick<Engine, 'memoryBytes' | 'processors' | 'machine' | 'rootFolder'>

/** One that will be installed on this machine. */
function futureEngine(): Machine {
  return { memoryBytes: totalmem(), processors: availableParallelism(), machine: hostname(), rootFolder: '/var/lib' }
}

/**
 * What a new world needs of the machine that runs its containers; `up` refuses to begin where one is a problem. Of a Docker on another
 * machine, disk and devices are not seen.
 * @param hasImages whether they need not be built
 */
export function machineNeeds(
  engine: Machine,
  layout: Planned,
  hasImages: boolean,
  host: HostFacts = thisHost(engine),
): readonly Finding[] {
  const memory = engine.memoryBytes > 0 ? engine.memoryBytes : totalmem()
  const disk = host.freeDiskBytes
  const neededDisk = hasImages ? neededDiskBytes.running : neededDiskBytes.building
  return [
    {
      verdict: engine.processors >= 2 ? 'ok' : 'warning',
      what: `${engine.processors} processors for containers`,
      mend: engine.processors >= 2 ? null : 'give Docker at least 2, figures would be those of a busy machine',
    },
    room('memory for containers', memory, neededMemoryBytes(layout), 'give Docker or the machine more memory'),
    ...(disk === null ? [] : [room('disk', disk, neededDisk, 'docker system df; docker image prune')]),
    ...(host.lacksTun
      ? [
          {
            verdict: 'problem',
            what: '/dev/net/tun is missing, the WAN needs it',
            mend: 'sudo modprobe tun',
          } as const,
        ]
      : []),
  ]
}

/** Null and false where that can't be seen from here. */
export interface HostFacts {
  readonly freeDiskBytes: number | null
  readonly lacksTun: boolean
}

/** A container that was handed Docker's socket has a name of its own, and sees neither Docker's disk nor the devices. */
function thisHost({ machine, rootFolder }: Machine): HostFacts {
  if (machine !== hostname() || !existsSync(rootFolder)) return { freeDiskBytes: null, lacksTun: false }
  const { bavail, bsize } = statfsSync(rootFolder)
  return { freeDiskBytes: bavail * bsize, lacksTun: !existsSync('/dev/net/tun') }
}

function engineFindings({ product, version, endpoint }: Engine): readonly Finding[] {
  const what = `${product.name} ${version} at ${endpoint.host} (context ${endpoint.context}), its ports at ${endpoint.publishedAt}`
  const found: Finding = { verdict: 'ok', what, mend: null }
  return product.caveat === null
    ? [found]
    : [found, { verdict: 'warning', what: `${product.name}: ${product.caveat}`, mend: null }]
}

function room(what: string, seenBytes: number, neededBytes: number, mend: string): Finding {
  const enough = seenBytes >= neededBytes
  const size = `${(seenBytes / gibibyte).toFixed(1)} GiB ${what}`
  return {
    verdict: enough ? 'ok' : 'problem',
    what: enough ? size : `${size}, expected ${Number((neededBytes / gibibyte).toFixed(1))} GiB`,
    mend: enough ? null : mend,
  }
}

function faultFindings({ unsupportedFaults }: Engine): readonly Finding[] {
  if (unsupportedFaults.length === 0)
    return [{ verdict: 'ok', what: `all ${faultKinds.length} kinds of faults can be done`, mend: null }]
  const mend = 'use a Docker that may (see docs.docker.com/engine/security/rootless), or leave these faults out'
  return unsupportedFaults.map(({ kind, reason }) => ({
    verdict: 'warning',
    what: `fault ${kind} can't be done: ${reason}`,
    mend,
  }))
}

export async function missingImages(engine: Engine): Promise<readonly string[]> {
  const present = await Promise.all(
    requiredImages.map(async (name) => imageId(engine.docker, `firedrill-${name}:latest`)),
  )
  return requiredImages.filter((_, index) => present[index] === null)
}

function imageFinding(missing: readonly string[]): Finding {
  if (missing.length === 0) return { verdict: 'ok', what: `${requiredImages.length} images are there`, mend: null }
  return { verdict: 'warning', what: `images not built yet: ${missing.join(', ')}`, mend: './firedrill build' }
}

async function composeFinding(config: HostConfig): Promise<Finding> {
  const compose = await findCompose(config)
  if (compose !== null) return { verdict: 'ok', what: `${compose.command.join(' ')} ${compose.version}`, mend: null }
  const mend =
    findProgram('apt-get') === null ? 'see docs.docker.com/compose/install' : 'sudo apt-get install docker-compose'
  return { verdict: canInstallPackages() ? 'warning' : 'problem', what: 'docker compose is missing', mend }
}
