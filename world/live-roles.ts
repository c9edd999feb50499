// Checks the `failover_role` labels of a running world's Docker resources against their designed and actual roles.
import type Dockerode from 'dockerode'
import {
  checkActualRole,
  checkRoleLabel,
  latestAgents,
  roleLabel,
  type Resource,
  type RoleFinding,
} from './failover-roles.ts'
import { readWorldStatus } from './status.ts'
import { serviceLabel, siteLabel, worldLabel } from './docker/world-containers.ts'

/** Agents send at least five heartbeats per second, so an older status is stale. */
const agentsWithinMs = 2000

export interface LiveFinding extends RoleFinding {
  /** `container default_postgres-b_1` */
  readonly where: string
  readonly resource: Resource
}

export interface LiveRoles {
  readonly resources: number
  readonly findings: readonly LiveFinding[]
  /** Why the actual Postgres roles could not be determined, or null if they could. */
  readonly unseen: string | null
}

interface DockerResource extends Resource {
  readonly dockerName: string
}

/** @throws EnvironmentError if there is no such world, or it has no WAN container */
export async function checkLiveRoles(docker: Dockerode, world: string): Promise<LiveRoles> {
  const [status, resources] = await Promise.all([readWorldStatus(docker, world), resourcesOf(docker, world)])
  const statuses = status.controllers.flatMap((each) => each.status ?? [])
  const records = statuses.flatMap((each) => each.epoch ?? []).toSorted((left, right) => right.epoch - left.epoch)
  const design = status.topology
  const view = { world, design, record: records[0] ?? null, agents: latestAgents(statuses, agentsWithinMs) }
  const findings = resources.flatMap((each) =>
    [checkRoleLabel(each, design), checkActualRole(each, view)].flatMap((finding) =>
      finding === null
        ? []
        : {
            ...finding,
            where: `${each.kind === 'service' ? 'container' : each.kind} ${each.dockerName}`,
            resource: each,
          },
    ),
  )
  const unseen = records.length > 0 ? null : (status.wanReason ?? status.controllers[0]?.reason ?? 'no epoch is known')
  return { resources: resources.length, findings, unseen }
}

async function resourcesOf(docker: Dockerode, world: string): Promise<readonly DockerResource[]> {
  const label = [`${worldLabel}=${world}`]
  const [containers, networks, volumes] = await Promise.all([
    docker.listContainers({ all: true, filters: { label } }),
    docker.listNetworks({ filters: { label } }),
    docker.listVolumes({ filters: { label } }),
  ])
  const nameOf = (names: readonly string[], id: string): string => (names[0] ?? id).replace(/^\//, '')
  return [
    ...containers.map((each) => toResource('service', nameOf(each.Names, each.Id), each.Labels)),
    ...networks.map((each) => toResource('network', each.Name, each.Labels)),
    ...(volumes.Volumes ?? []).map((each) => toResource('volume', each.Name, each.Labels)),
  ].toSorted((left, right) => left.dockerName.localeCompare(right.dockerName))
}

/** Compose labels each resource with its name in the compose file. */
function toResource(
  kind: Resource['kind'],
  dockerName: string,
  labels: Readonly<Record<string, string>> | null | undefined,
): DockerResource {
  return {
    kind,
    dockerName,
    name: labels?.[`com.docker.compose.${kind}`] ?? dockerName,
    service: labels?.[serviceLabel] ?? null,
    site: labels?.[siteLabel] ?? null,
    role: labels?.[roleLabel] ?? null,
  }
}
