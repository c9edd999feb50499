// Decides whether a compose stack's world can be reset and have a snapshot, instead of being recreated.
import { hash } from 'node:crypto'
import type { ResetSupport } from '#world/deployment.ts'
import { composeKey, type StackComposeFile } from '#schema/world/compose-file.ts'
import type { ComposeService } from '../load/compose-model.ts'
import type { Definition } from '../load/definition.ts'
import { internetAccessOf } from '../load/permissions.ts'
import { stepOf } from '../start/setup/setup-record.ts'
import { composeServices, type ComposeTopology, hasDuplicates, membersOf } from '../topology.ts'
import { findTmpfs } from './memory-state.ts'
import { startServices, stopServices } from './restart.ts'
import { hasRemoteHosts } from '#schema/topology/hosts.ts'

/**
 * The maximum age of a snapshot with captured tokens. They are often valid for an hour, and one that expired during a
 * drill would look like an outage.
 */
const maxAgeWithTokensMs = 30 * 60_000
const maxAgeMs = 24 * 3_600_000

/** Whether a service joins a namespace of another one. Docker records that by an ID, which a restore changes. */
function sharesNamespace(service: ComposeService): boolean {
  return [service['pid'], service['ipc']].some((mode) => String(mode).startsWith('service:'))
}

function findObstacle(definition: Definition): string | undefined {
  const { topology, outline } = definition
  for (const { source, service, site, role, networkOwner } of topology.instances) {
    if (role === 'job') continue
    const settings = outline.services.get(source)!
    const tmpfs = findTmpfs(definition, settings)
    if (tmpfs !== undefined) return `${source} keeps ${tmpfs} in memory`
    if (internetAccessOf(topology.allow, source) === 'startup') return `${source} uses the internet while it starts`
    if (sharesNamespace(settings) || (site === null && networkOwner !== service))
      return `${source} shares a namespace of another service`
  }
  return undefined
}

/** The testbed's part of the compose file, without the load clients' workload, which can change in a running world. */
function testbedOf(topology: ComposeTopology, { services, networks }: StackComposeFile): unknown {
  const own = composeServices(topology).filter(({ kind, image }) => kind === 'client' || image !== undefined)
  const entries = own.map((service) => {
    const entry = services[composeKey(service)]
    return service.service === 'client' ? { ...entry, environment: undefined } : entry
  })
  return [services['wan'], entries, networks]
}

interface Inputs {
  /** The world's compose file, with any addresses. */
  readonly file: StackComposeFile
  /** The other inputs of the load clients. */
  readonly clientInputs: unknown
}

/**
 * Returns undefined for several hosts, and for a cluster, whose members have leases and terms that a restart would
 * change.
 */
export function resetSupportOf(
  definition: Definition,
  { file, clientInputs }: Inputs,
): ResetSupport<ComposeTopology> | undefined {
  const { topology, settings } = definition
  // Duplicated services have not run yet when the snapshot is taken.
  const isCluster = !hasDuplicates(topology) && (topology.regions.length > 1 || membersOf(topology).length > 1)
  if (hasRemoteHosts(topology) || isCluster) return undefined
  const hasCaptures = settings.setup.some(({ capture = {} }) => Object.keys(capture).length > 0)
  return {
    testbed: hash('sha256', JSON.stringify([testbedOf(topology, file), clientInputs])),
    steps: settings.setup.map(stepOf),
    obstacle: findObstacle(definition),
    maxAgeMs: hasCaptures ? maxAgeWithTokensMs : maxAgeMs,
    stop: (world, hasWrittenData) => stopServices(world, definition, hasWrittenData),
    start: (world, options) => startServices(world, definition, options),
  }
}
