// Derives a compose project with two regions from one with a single region. Pure.
import { listExtraHosts } from '#compose/build/host-names.ts'
import { passwordVariable, scriptOf } from '#databases/replication.ts'
import type { DatabaseUrl } from '#schema/topology/database-url.ts'
import { type SecondRegion, twinOf } from '../topology.ts'
import { attachmentsOf } from '#compose/build/addresses.ts'
import {
  type ComposeProject,
  type ComposeService,
  composeService,
  otherNames,
  writableSourcesOf,
} from '#compose/load/compose-model.ts'

export interface RegionPlan extends SecondRegion {
  /** The administrator's URL of each replicated store. */
  readonly urls: Readonly<Record<string, DatabaseUrl>>
  readonly jobs: readonly string[]
  /** The services and volumes that belong to no region. */
  readonly outside: readonly string[]
}

/** The network between the regions. Only the replicated stores and the generated services are on it. */
const replicationNetwork = 'between-regions'

/** The name of a service of region a on the replication network, where its own name would be ambiguous. */
export const homeNameOf = (service: string): string => `${service}-a`
/** The name of the service that runs rsync on another service's volumes. Region b has a copy of it, its twin. */
export const copierOf = (service: string): string => `${service}-copy`
/** The name of the proxy that has the store's names in region b, and leads to its primary. */
export const writerOf = (store: string): string => twinOf(`${store}-writer`)

/** The volume behind `backups`. */
export const backupVolume = 'firedrill-backups'
/** With the pattern `backup`, each database shares this folder with its twin. */
export const dumpFolder = '/dumps'
export const dumpFile = `${dumpFolder}/latest.sql`
const writerConfig = '/tmp/haproxy.cfg'
/** Each start of the container empties this folder, so the file never names a former process. */
const writerPidFile = '/dev/shm/haproxy.pid'
const startWriter = `haproxy -D -f ${writerConfig} -p ${writerPidFile}`

type Services = Record<string, ComposeService>

const dependsOn = ({ depends_on: stated, links }: ComposeService): ComposeService['depends_on'] => ({
  ...Object.fromEntries(links.map((link) => [link.split(':')[0], { condition: 'service_started' }])),
  ...stated,
})

/**
 * Whether a job fills a volume for other services, as `collectstatic` does. Other jobs, such as migrations, must not
 * run on a replica.
 */
function fillsVolume({ services }: ComposeProject, { jobs }: RegionPlan, job: string): boolean {
  const written = writableSourcesOf(services[job]!).filter((source) => source !== backupVolume)
  return Object.entries(services).some(
    ([name, { volumes, volumes_from: lenders }]) =>
      !jobs.includes(name) &&
      (volumes.some(({ source = '' }) => written.includes(source)) ||
        lenders.some((text) => text.split(':').includes(job))),
  )
}

/** The services that have a twin, that is, a copy in region b. */
export function listTwinned(project: ComposeProject, plan: RegionPlan): readonly string[] {
  const single = [...plan.firstRegionOnly, ...plan.outside]
  return Object.keys(project.services).filter(
    (name) => !single.includes(name) && (!plan.jobs.includes(name) || fillsVolume(project, plan, name)),
  )
}

/** The networks of region b on which a service is known by all its names in the user's project. */
function twinNetworks({ name: project, services }: ComposeProject, name: string): ComposeService['networks'] {
  const service = services[name]!
  const links = Object.values(services).flatMap((other) => other.links.map((link) => link.split(':')))
  const names = [
    name,
    ...otherNames({ ...service, networks: {} }),
    ...links.flatMap(([target, alias]) => (target === name ? (alias ?? []) : [])),
    ...['-', '_'].map((separator) => [project, name, 1].join(separator)),
  ]
  const networks = Object.entries(attachmentsOf(service)).map(([network, { aliases }]) => [
    twinOf(network),
    { aliases: [...new Set([...names, ...aliases])] },
  ])
  return Object.fromEntries(networks)
}

function twinService(project: ComposeProject, plan: RegionPlan, name: string): ComposeService {
  const twinned = listTwinned(project, plan)
  const rename = (other: string): string => (twinned.includes(other) ? twinOf(other) : other)
  const { container_name: _container, ports: _ports, ...service } = structuredClone(project.services[name]!)
  for (const key of ['network_mode', 'pid', 'ipc'])
    if (typeof service[key] === 'string') service[key] = service[key].replace(/(?<=^service:).+/, rename)
  for (const mount of service.volumes)
    if (
      mount.type === 'volume' &&
      mount.source !== undefined &&
      ![...plan.outside, backupVolume].includes(mount.source)
    )
      mount.source = twinOf(mount.source)
  const awaited = Object.entries(dependsOn(project.services[name]!)).filter(([other]) => twinned.includes(other))
  return {
    ...service,
    networks: twinNetworks(project, name),
    links: [],
    depends_on: Object.fromEntries(awaited.map(([other, condition]) => [twinOf(other), condition])),
    volumes_from: service.volumes_from.map((text) =>
      text.replace(/^(?:service:)?([^:]+)/, (_all, other: string) => rename(other)),
    ),
  }
}

/** The two services that copy these paths of a service, with the volumes of region a and with those of region b. */
function copiers({ pattern }: RegionPlan, service: string, copies: SecondRegion['copies']): Services {
  const environment = {
    PATHS: copies.map(({ path }) => path).join('\n'),
    SKIPPED: copies.flatMap(({ skipped = [] }) => skipped).join('\n'),
    // That standby has files of its own, which a copy must not delete.
    MERGED: pattern === 'one-writer' ? 'yes' : '',
  }
  const copier = (lender: string, peer: string) =>
    composeService.parse({
      image: 'firedrill-copy',
      init: true,
      volumes_from: [lender],
      networks: [replicationNetwork],
      environment: { PEER: peer, ...environment },
    })
  const name = copierOf(service)
  return { [name]: copier(service, twinOf(name)), [twinOf(name)]: copier(twinOf(service), name) }
}

/** The volumes and the host's folders that the user's own file mounts at the path of the backups. */
function findBackupSources({ services }: ComposeProject, path: string): readonly string[] {
  const mounts = Object.values(services).flatMap(({ volumes }) => volumes)
  return mounts.flatMap(({ source, target }) => (target === path && source !== undefined ? source : []))
}

export function listBackupWriters(project: ComposeProject, path: string): readonly string[] {
  const sources = findBackupSources(project, path)
  const writes = (name: string): boolean =>
    writableSourcesOf(project.services[name]!).some((source) => sources.includes(source))
  return Object.keys(project.services).filter(writes)
}

/** Mounts one volume at this path in every service, in place of whatever the user's file mounts there. */
function withBackupVolume(project: ComposeProject, path: string): ComposeProject {
  const replaced = findBackupSources(project, path)
  const services = structuredClone(project.services)
  for (const service of Object.values(services)) {
    service.volumes = service.volumes.map((mount) => {
      if (mount.target !== path && !replaced.includes(mount.source ?? '')) return mount
      return { type: 'volume', source: backupVolume, target: mount.target, read_only: mount.read_only }
    })
    if (service.volumes.every(({ target }) => target !== path))
      service.volumes.push({ type: 'volume', source: backupVolume, target: path })
  }
  return { ...project, services }
}

function writer(networks: ComposeService['networks'], { urls }: RegionPlan, store: string): ComposeService {
  const { port } = urls[store]!.hosts[0]!
  const lines = [
    'global',
    'maxconn 2000',
    'listen writer',
    `bind :${port}`,
    `server primary ${homeNameOf(store)}:${port}`,
  ]
  const timeouts = ['timeout connect 5s', 'timeout client 1d', 'timeout server 1d']
  const script = scriptOf(
    `[ -e ${writerConfig} ] || printf '%s\\n' "${[...lines, ...timeouts].join('" "')}" >${writerConfig}`,
    // With -dr, the proxy also starts while its primary is stopped, so that it can be pointed at another one.
    `${startWriter} -dr`,
    'exec sleep infinity',
  )
  return composeService.parse({
    image: 'firedrill-glb',
    init: true,
    entrypoint: ['sh', '-c', script],
    networks: { ...networks, [replicationNetwork]: {} },
  })
}

/**
 * Returns the script that points a running writer proxy at a host. It closes the connections to the former primary, as
 * a managed writer endpoint does, and ends once only the new process serves.
 */
export function pointWriterAt(host: string): string {
  return scriptOf(
    `until old=$(grep -s . ${writerPidFile}); do sleep 0.1; done`,
    `sed -i 's/^server primary [^:]*/server primary ${host}/' ${writerConfig}`,
    '# Replace the process, which closes the connections to the former primary.',
    `${startWriter} -st "$old"`,
    'while kill -0 "$old" 2>/dev/null; do sleep 0.02; done',
  )
}

/** A command that succeeds if a writer proxy is configured for this host. */
export const leadsTo = (host: string): readonly string[] => ['grep', '-q', `^server primary ${host}:`, writerConfig]

/**
 * Generates the project. Region a consists of the user's services. Region b has a twin of each, with its own networks
 * and volumes, and with the original's names as aliases. The world gives each region its own copy of a bind mount.
 */
export function generateSecondRegion(stated: ComposeProject, plan: RegionPlan): ComposeProject {
  const project = plan.backups === undefined ? stated : withBackupVolume(stated, plan.backups)
  const services: Services = structuredClone(project.services)
  for (const name of listTwinned(project, plan)) services[twinOf(name)] = twinService(project, plan, name)
  for (const name of [...plan.firstRegionOnly, ...plan.outside].filter((service) => service in project.services))
    services[name]!.networks = { ...attachmentsOf(services[name]!), ...twinNetworks(project, name) }
  for (const store of plan.replicated) {
    const [original, twin] = [services[store]!, services[twinOf(store)]!]
    for (const server of [original, twin]) server.environment[passwordVariable] = plan.urls[store]!.password
    original.networks = { ...attachmentsOf(original), [replicationNetwork]: { aliases: [homeNameOf(store)] } }
    if (plan.pattern === 'one-writer') {
      services[writerOf(store)] = writer(twin.networks, plan, store)
      // The proxy takes the store's names. Inside the replica, as in its health check, they must still mean that server.
      const names = new Set(Object.values(twin.networks).flatMap(({ aliases }) => aliases))
      twin['extra_hosts'] = [...listExtraHosts(twin), ...[...names].map((name) => `${name}:127.0.0.1`)]
      twin.networks = {}
    }
    twin.networks[replicationNetwork] = { aliases: [] }
    for (const { volumes } of plan.pattern === 'backup' ? [original, twin] : [])
      if (volumes.every(({ target }) => target !== dumpFolder))
        volumes.push({ type: 'volume', source: `${store}-dump`, target: dumpFolder })
  }
  for (const [service, own] of Map.groupBy(plan.copies, (copy) => copy.service))
    Object.assign(services, copiers(plan, service, own))

  const used = Object.values(services)
  const volumes = { ...project.volumes }
  for (const { type, source } of used.flatMap((service) => service.volumes))
    if (type === 'volume' && source !== undefined)
      volumes[source] ??= { driver_opts: project.volumes[source.replace(/-b$/, '')]?.driver_opts ?? {} }
  const networks = { ...project.networks }
  for (const name of used.flatMap((service) => Object.keys(service.networks)))
    networks[name] ??= { ipam: { config: [] } }
  return { ...project, services, volumes, networks }
}
