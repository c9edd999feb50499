// The steering modes, and the containers that each adds to a world of any stack.
import { isRegion, isRemoteArea, sitesOf } from '#schema/topology/layout.ts'
import { ports, type Site } from '#schema/topology/sites.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { Service } from '#schema/topology/service.ts'
import type { ComposeEntry } from '#schema/world/compose-file.ts'
import { cpuShares } from '#schema/topology/capacity.ts'
import { modeOf, type SteeringMode } from './settings.ts'

export interface SteeringContainer extends Service {
  readonly site: Site
  /** One of firedrill's images. */
  readonly image: string
  /** The testbed adds these to the container's compose entry. A stack only connects it to a network. */
  readonly settings: ComposeEntry
}

type Part = Pick<SteeringContainer, 'service' | 'image' | 'linkClass' | 'settings' | 'sharesNetworkWith'>

interface Mode {
  /** The container in each remote client area. */
  readonly area: Part
  /** The container in each region. */
  readonly region?: Part
  readonly canShiftTraffic: boolean
}

/** Allows binding ports such as 53 without root. This is the default in Docker, but not in every engine. */
export const lowPorts = { sysctls: { 'net.ipv4.ip_unprivileged_port_start': '0' } }
const routing = { user: 'root', cap_add: ['NET_ADMIN', 'NET_BIND_SERVICE', 'NET_RAW'] }

function part(service: string, image: string, script: string, settings: ComposeEntry): Part {
  const command = ['node', `src/containers/steering/${script}`]
  return { service, image, linkClass: 'app', settings: { command, ...settings } }
}

const glb = part('glb', 'glb', 'glb/main.cjs', lowPorts)
const dns: Part = { ...part('dns', 'node', 'dns/main.cjs', lowPorts), linkClass: 'dns' }
const resolver: Part = { ...part('resolver', 'resolver', 'resolver/main.cjs', lowPorts), linkClass: 'dns' }
const router = part('router', 'anycast', 'anycast/router.cjs', routing)
/**
 * The edge router shares the load client's network namespace. It cannot be a separate hop, because Docker's internal
 * networks drop packets for addresses outside their subnet.
 */
const edge = { ...part('edge', 'anycast', 'anycast/edge.cjs', routing), sharesNetworkWith: 'client' }

export const modes: Readonly<Record<SteeringMode, Mode>> = {
  glb: { area: glb, canShiftTraffic: true },
  dns: { area: resolver, region: dns, canShiftTraffic: true },
  anycast: { area: edge, region: router, canShiftTraffic: false },
  'anycast-glb': { area: edge, region: router, canShiftTraffic: true },
}

/**
 * The steering containers: at most one per site, to be started after the site's load client. Empty without steering.
 */
export function steeringContainers(topology: Topology): readonly SteeringContainer[] {
  if (topology.steering === undefined) return []
  const { area, region } = modes[modeOf(topology.steering)]
  const common = {
    kind: 'stack',
    role: 'steering',
    isAuxiliary: true,
    port: ports.steering,
    cpuShares: cpuShares.client,
  } as const
  return sitesOf(topology).flatMap((site) => {
    const own = isRemoteArea(topology, site) ? area : isRegion(topology, site) && region
    return own ? { ...common, ...own, site, hostname: `${own.service}.${site}` } : []
  })
}
