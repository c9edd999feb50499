// Derives each load client's driver settings, and the database members, from a topology's `workload`.
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { databaseOf, findScheme, listDatabases, nameOf, requireScheme } from '#databases/registry.ts'
import { canEmulateFailover, memberUrl, parseDatabaseUrl } from '#databases/url.ts'
import { databaseUrlOf, type DriverSettings, requestsOf, templatesOf } from '#schema/load/driver.ts'
import type { DatabaseHost } from '#schema/topology/database-url.ts'
import { splitUrl } from '#schema/load/http-template.ts'
import { targetName } from '#schema/topology/service.ts'
import { areasOf, type Layout, mapSites, nearestRegion } from '#schema/topology/layout.ts'
import type { Area, Region } from '#schema/topology/sites.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { messageOf } from '#util/errors.ts'
import type { SourceFile } from '#plan/files/source-file.ts'
import { mapStrings } from '#util/json-strings.ts'
import { statedPorts } from './compose-model.ts'
import { findNamedServices } from './apps.ts'
import { findReplicationSource, primaryAmong } from './dependency-roles.ts'
import { httpDriverOf } from './http-workload.ts'
import type { Outline } from './outline.ts'
import { findInstances } from './placement.ts'
import { isShard, recognize } from './recognize.ts'
import { setupRequestsOf } from '../start/setup/setup-requests.ts'
import { type Path, reject } from './source-file.ts'
import { embedTlsFiles } from './tls-files.ts'
import { type DependencySettings, type TopologySettings, activeSettingsOf } from './topology-schema.ts'
import { hostNamesIn, withCounterparts } from './workload-hosts.ts'
import type { ComposeTopology, Instance, ManagedStore } from '../topology.ts'
import { describeWrite } from './write-facts.ts'

interface Context {
  readonly file: SourceFile
  readonly settings: TopologySettings
  readonly outline: Outline
  readonly instances: readonly Instance[]
}

interface Member {
  readonly instance: Instance
  readonly port?: number | undefined
}

/** Requires that a host is a service of the stack, so that a drill never sends load to a real system. */
function requireHost({ file, outline, instances }: Context, host: string, path: Path): readonly Instance[] {
  const found = findInstances(outline, instances, host)
  if (found.length > 0) return found
  const hint = didYouMean(
    host,
    instances.map(({ service }) => service),
  )
  return reject(
    file,
    path,
    `"${host}" is not a service of the compose file${hint}. Use service names and container ports; published ports do not exist in a drill.`,
  )
}

/** The workload for a client in or near `region`, with `{region}` and `{local:a,b,c}` replaced. */
export function localWorkload(context: Context, region: Region): TopologySettings['workload'] {
  const localize = (text: string, path: Path): string =>
    text.replaceAll('{region}', region).replaceAll(/\{(\w+):([^{}]*)\}/g, (match, name: string, list: string) => {
      const hosts = list.split(',').map((host) => host.trim())
      if (name !== 'local') {
        // Other braces may belong to a script or a query.
        if (hosts.length < 2 || !hosts.every((host) => context.instances.some(({ service }) => service === host)))
          return match
        reject(context.file, path, `${match} is not a placeholder; write {local:${list}}.`)
      }
      const [local] = hosts.filter((host) => requireHost(context, host, path).some(({ site }) => site === region))
      if (hosts.some((host) => requireHost(context, host, path).some(({ isDormant }) => isDormant)))
        reject(
          context.file,
          path,
          `${match} has a dormant service, but every client must work from the start. Use a proxy.`,
        )
      return local ?? hosts[0] ?? ''
    })
  return mapStrings(context.settings.workload, localize, ['workload'])
}

/** Returns the URL for a load client. */
function checkDatabaseUrl(context: Context, url: string, path: Path): string {
  try {
    for (const { host } of parseDatabaseUrl(url).hosts) requireHost(context, host, path)
    return embedTlsFiles(context.file, path, url)
  } catch (error) {
    if (error instanceof RangeError) reject(context.file, path, messageOf(error))
    throw error
  }
}

function describesCluster({ regions = {}, members, primary }: TopologySettings): boolean {
  return Object.keys(regions).length > 1 || members !== undefined || primary !== undefined
}

function driverFor(context: Context, region: Region): DriverSettings {
  const { file, outline } = context
  const workload = localWorkload(context, region)
  const { dependencies, setup } = context.settings
  if (workload === undefined) {
    if (Object.keys(dependencies).length > 0 || !describesCluster(context.settings))
      return { kind: 'check', requests: {} }
    reject(file, ['workload'], 'a cluster needs this key. Add a database URL, HTTP templates or a command.')
  }
  if (typeof workload === 'string') return { kind: 'url', url: checkDatabaseUrl(context, workload, ['workload']) }
  if ('verify' in workload && workload.verify?.url !== undefined)
    workload.verify.url = checkDatabaseUrl(context, workload.verify.url, ['workload', 'verify', 'url'])
  if ('effect' in workload && workload.effect) {
    const { effect } = workload
    if (effect.url !== undefined) effect.url = checkDatabaseUrl(context, effect.url, ['workload', 'effect', 'url'])
    if (effect.backlog && 'url' in effect.backlog)
      effect.backlog.url = checkDatabaseUrl(context, effect.backlog.url, ['workload', 'effect', 'backlog', 'url'])
  }
  if ('command' in workload) {
    if (workload.service !== undefined && !outline.services.has(workload.service))
      reject(file, ['workload', 'service'], `the compose file has no active service "${workload.service}"`)
    for (const [index, argument] of workload.command.entries()) {
      // A file is a whole argument, an option's value, or a word of a shell command.
      const name = /(?:^|[\s=])\/workload\/([\w./-]+)(?:$|[\s;])/.exec(argument)?.[1]
      const exists = (path: string): boolean => existsSync(join(dirname(file.path), path))
      if (name !== undefined && !exists(name) && !exists(argument.replace('/workload/', '')))
        reject(
          file,
          ['workload', 'command', index],
          `${name} does not exist in this file's folder, which is mounted at /workload. Create it or correct the path.`,
        )
    }
    return { kind: 'command', workloads: workload.workloads, verify: workload.verify }
  }
  const stores = resolveDependencies(context)
  const urls = stores.flatMap(({ store, endpoint }) =>
    typeof endpoint === 'string' && !store.isOptional && !store.replicaOf ? [[store.service, endpoint] as const] : [],
  )
  return httpDriverOf({
    file,
    workload,
    requireHost: (host, path) => requireHost(context, host, path),
    tables:
      urls.length === 0
        ? undefined
        : { urls: Object.fromEntries(urls), ignored: context.settings.accept?.tables ?? [] },
    databaseUrl: defaultDatabaseUrl(stores),
    captured: setup.flatMap(({ capture = {} }) => Object.keys(capture)),
  })
}

function kindOf({ services }: Outline, { source }: Instance): string | undefined {
  const service = services.get(source)
  return service && recognize(source, service)
}

/**
 * Refuses a URL that also names other servers. The clients would write to whichever cluster has a primary, and so miss
 * the outage of the members.
 */
function refuseOtherServers({ file, outline }: Context, hosts: readonly Member[], members: readonly Member[]): void {
  const isMember = ({ instance }: Member): boolean => members.some((member) => member.instance === instance)
  const member = hosts.find(isMember)
  const kind = member && kindOf(outline, member.instance)
  if (kind === undefined || findScheme(kind)?.discoversServers) return
  const others = hosts.filter((host) => !isMember(host) && kindOf(outline, host.instance) === kind)
  if (others.length === 0) return
  const names = [...new Set(others.map(({ instance }) => instance.service))].join(', ')
  reject(file, ['workload'], `the URL names ${names}, but "members" does not. List the servers of one cluster in both.`)
}

/** The stated members; otherwise the hosts of the database URLs; otherwise the services that look like that database. */
function findMembers(context: Context, urls: readonly string[]): readonly Member[] {
  const { file, settings, outline, instances } = context
  const parsed = urls.map(parseDatabaseUrl)
  const hosts = parsed
    .flatMap((url) => (requireScheme(url.scheme).namesMonitors ? [] : url.hosts))
    .flatMap(({ host, port }) => findInstances(outline, instances, host).map((instance) => ({ instance, port })))
  const portOf = (instance: Instance): number | undefined => hosts.find((host) => host.instance === instance)?.port
  if (settings.members !== undefined) {
    const members = settings.members.flatMap((text, index) => {
      const [host = '', port] = text.split(':')
      const found = requireHost(context, host, ['members', index])
      if (found.some(({ site }) => site === null))
        reject(file, ['members', index], `${host} is not in a region. Place it in one.`)
      return found.map((instance) => ({ instance, port: port === undefined ? portOf(instance) : Number(port) }))
    })
    refuseOtherServers(context, hosts, members)
    return members
  }
  const listed = hosts.filter(({ instance }) => instance.site !== null && kindOf(outline, instance) !== 'balancer')
  const distinct = [...new Map(listed.map((host) => [host.instance, host])).values()]
  if (distinct.length > 1) return distinct
  const presumed = listDatabases().filter(({ service }) => service.isPresumedMember)
  const kinds = parsed[0] ? [nameOf(databaseOf(parsed[0].scheme))] : [...presumed.map(nameOf), 'database', 'broker']
  const similar = instances.filter(
    (instance) => instance.site !== null && kinds.includes(kindOf(outline, instance) ?? ''),
  )
  if (similar.length > 0) return similar.map((instance) => ({ instance }))
  return reject(
    file,
    ['workload'],
    'cannot determine which services store the data. List them, as in "members: [db1, db2, db3]".',
  )
}

interface ResolvedStore extends Member {
  readonly store: ManagedStore
  /** The store's URL for the load clients, or its address if it has no driver. */
  readonly endpoint: string | DatabaseHost
  readonly url?: string | undefined
}

/** The URL of the app's database, or else the only URL among its dependencies. */
function defaultDatabaseUrl(dependencies: readonly ResolvedStore[]): string | undefined {
  const withUrl = dependencies.filter(({ url }) => url !== undefined)
  return withUrl.find(({ store }) => store.isPrimary || withUrl.length === 1)?.url
}

function resolveDependencies(context: Context): readonly ResolvedStore[] {
  const { file, settings } = context
  const found: ResolvedStore[] = []
  for (const [service, stated] of Object.entries(settings.dependencies)) {
    const resolved = resolveDependency(context, service, stated)
    const twin = found.find(({ store }) => store.networkOwner === resolved.store.networkOwner)
    if (twin !== undefined)
      reject(file, ['dependencies', service], `it shares the network of ${twin.store.service}. Remove one of the two.`)
    found.push(resolved)
  }
  for (const key of ['members', 'primary'] as const)
    if (found.length > 0 && settings[key] !== undefined)
      reject(file, [key], `this key describes a cluster, and "dependencies" an app. Remove one of the two.`)
  const primary = primaryAmong(found.map(({ store }) => store))
  return found.map((candidate) =>
    candidate.store === primary ? { ...candidate, store: { ...primary, isPrimary: true } } : candidate,
  )
}

function resolveDependency(context: Context, name: string, stated: DependencySettings): ResolvedStore {
  const { file, outline, instances } = context
  const path = ['dependencies', name]
  if (stated.url !== undefined && findScheme(stated.url.split(':')[0]) === undefined)
    reject(file, path, 'firedrill has no driver for this URL. Replace "url" with "port", which is enough.')
  const url = stated.url === undefined ? undefined : checkDatabaseUrl(context, stated.url, path)
  const hosts = url === undefined ? [{ host: name, port: stated.port! }] : parseDatabaseUrl(url).hosts
  const [instance, ...others] = hosts.flatMap(({ host }) => requireHost(context, host, path))
  if (instance === undefined || others.length > 0)
    reject(file, path, `it must name one container. For a cluster, replace "dependencies" with "members".`)
  if (name !== instance.service)
    reject(file, path, `this is the service ${instance.service}. Use that name as the key.`)
  if (instance.site === null) reject(file, path, `${instance.service} is not in a region. Place it in one.`)
  if (kindOf(outline, instance) === 'balancer')
    reject(file, path, `${instance.service} is a proxy. Name the database behind it; the app can keep using the proxy.`)
  // A stand-in for a third party is named by its callers, and does not name the store.
  const names = (caller: Instance, callee: Instance) => findNamedServices(outline, instances, caller).includes(callee)
  const isStandIn = (other: Instance): boolean =>
    !names(other, instance) && instances.some((caller) => caller.site !== null && names(caller, other))
  const unobserved = instances
    .filter((other) => other !== instance && other.role !== 'job' && kindOf(outline, other) !== 'tool')
    .filter((other) => (other.site === null && !isStandIn(other)) || other.networkOwner === instance.networkOwner)
    .map(({ service }) => service)
  const { service, site, networkOwner } = instance
  const { port } = hosts[0]!
  const replicas = instances
    .filter(({ source }) => findReplicationSource(outline, source) === instance.source)
    .map((replica) => replica.networkOwner)
  const replicaOf = findReplicationSource(outline, instance.source)
  const { hasMonitorConnections } = findScheme(url?.split(':')[0] ?? kindOf(outline, instance))?.database ?? {}
  const isOptional = stated.optional
  const store = {
    service,
    site,
    networkOwner,
    port,
    isOptional,
    replicaOf,
    replicas,
    hasMonitorConnections,
    unobserved,
  }
  if (url === undefined || !canEmulateFailover(url))
    return { instance, port, url, store, endpoint: { host: networkOwner, port } }
  const product = parseDatabaseUrl(url).scheme
  return { instance, port, url, store: { ...store, product }, endpoint: memberUrl(url, networkOwner, port) }
}

/**
 * Finds the proxies and apps that the workload bypasses, because they are in front of the hosts that it calls. A
 * service that may be behind one of those hosts is presumed to be in use.
 */
function findBypassed({ settings: { workload }, outline, instances }: Context, members: readonly Member[]): string[] {
  if (workload === undefined) return []
  const isUrl = typeof workload === 'string'
  // Consumers are behind the broker, and cannot be distinguished from other apps.
  if (isUrl ? /[?&]processed=/.test(workload) : 'command' in workload && workload.workloads.includes('queue')) return []
  // The service that produces an effect is behind the app, even if it starts after it.
  const hasEffect = !isUrl && 'effect' in workload && workload.effect !== undefined
  const hosts = hostNamesIn(workload).flatMap((name) => findInstances(outline, instances, name))
  const relays = instances
    .filter((instance) => instance.role !== 'job' && members.every((member) => member.instance !== instance))
    .filter((instance) => [undefined, 'balancer'].includes(kindOf(outline, instance)))
  const isDirect = hosts.length > 0 && hosts.every((host) => !relays.includes(host))
  const isInFront = (relay: Instance): boolean =>
    isDirect ||
    (isUrl && kindOf(outline, relay) !== 'balancer') ||
    ((!hasEffect || kindOf(outline, relay) === 'balancer') &&
      hosts.some(({ source }) => source in (outline.services.get(relay.source)?.depends_on ?? {})))
  return relays.filter((relay) => !hosts.includes(relay) && isInFront(relay)).map(({ service }) => service)
}

/**
 * Describes the possible workers. The compose file does not show who calls a service, so they include the apps behind a
 * proxy.
 */
function describeWorkers(
  { settings: { workload }, outline, instances }: Context,
  stores: readonly ResolvedStore[],
): Pick<ComposeTopology, 'workloadHosts' | 'possibleWorkers'> {
  if (typeof workload !== 'object' || 'command' in workload) return {}
  const hosts = hostNamesIn(workload).flatMap((name) => findInstances(outline, instances, name))
  const serving = [...hosts, ...stores.map(({ store }) => store)].map(({ networkOwner }) => networkOwner)
  const possible = instances
    .filter(({ role, site, isDormant }) => role === 'service' && site !== null && !isDormant)
    .filter(({ service, networkOwner }) => service === networkOwner && !serving.includes(service))
    // The service's name is ignored, because a worker may be named after its broker, as in kafka-consumer.
    .filter(({ source }) => recognize('', outline.services.get(source)!) === undefined)
  if (possible.length === 0) return {}
  const workloadHosts = [...new Set(hosts.map(({ service }) => service))]
  return { workloadHosts, possibleWorkers: possible.map(({ service }) => service) }
}

/** The capabilities of a workload's driver. Every driver runs `set`, because the readiness check uses it. */
function capabilitiesOf(
  { workload }: TopologySettings,
  scheme: string,
): Pick<ComposeTopology, 'workloads' | 'consistencyLevels'> {
  if (typeof workload === 'string') {
    const { workloads = ['set'], consistencyLevels = [] } = databaseOf(scheme)
    return { workloads, consistencyLevels }
  }
  if (workload === undefined || !('command' in workload)) return { workloads: ['set'], consistencyLevels: [] }
  return { workloads: [...new Set(['set', ...workload.workloads] as const)], consistencyLevels: workload.consistency }
}

/**
 * The URLs of the workload's requests. A feature's setting needs the app's address before firedrill has found any request,
 * and then takes the first port that an app publishes.
 */
function urlsOf({ settings, outline }: Context, driver: DriverSettings): readonly URL[] {
  if (settings.workload === undefined && activeSettingsOf(settings).length > 0) {
    const apps = [...outline.services].filter(
      ([name, service]) => 'ports' in service && !(name in settings.dependencies),
    )
    return apps.slice(0, 1).map(([name, service]) => new URL(`http://${name}:${statedPorts(service)[0]}`))
  }
  return templatesOf(driver).map(({ url }) => new URL(splitUrl(url)[0]))
}

function findEntryPoints(context: Context, regions: readonly Region[]): Pick<ComposeTopology, 'entryPoints'> {
  const hosts: Record<Region, string> = {}
  const ports = new Set<number>()
  for (const region of regions) {
    const urls = urlsOf(context, driverFor(context, region))
    if (urls.length === 0) return {}
    const { origin, protocol, hostname, port } = urls[0]!
    if (protocol !== 'http:' || urls.some((url) => url.origin !== origin)) return {}
    const local = findInstances(context.outline, context.instances, hostname).find(({ site }) => site === region)
    if (local !== undefined) hosts[region] = local.networkOwner
    ports.add(Number(port || 80))
  }
  return ports.size === 1 ? { entryPoints: { hosts, port: [...ports][0]! } } : {}
}

/** Whether the final read queries a database. A workload without a read finds its keys in the tables. */
function hasVerify(driver: DriverSettings): boolean {
  return isWriteOnly(driver) || ('verify' in driver && driver.verify !== undefined)
}

const isWriteOnly = (driver: DriverSettings): boolean => driver.kind === 'http' && driver.read.length === 0

function describeEffect(driver: DriverSettings | undefined): Pick<ComposeTopology, 'effect'> {
  if (driver?.kind !== 'http' || driver.effect === undefined) return {}
  const { withinMs, source } = driver.effect
  const isListed = !Array.isArray(source) && (source !== undefined || hasVerify(driver))
  return { effect: { withinMs, isRead: source === undefined, isListed } }
}

function describeRequests(driver: DriverSettings): Pick<ComposeTopology, 'requests'> {
  const requests = Object.entries(requestsOf(driver)).map(([name, steps]) => {
    const maxLatencyMs = steps.at(-1)!['max-latency']
    return maxLatencyMs === undefined ? { name } : { name, maxLatencyMs }
  })
  return requests.length === 0 ? {} : { requests }
}

function describePages({ workload }: TopologySettings): Pick<ComposeTopology, 'pages'> {
  return typeof workload === 'object' && 'pages' in workload && workload.pages ? { pages: workload.pages } : {}
}

function findAppOrigin(context: Context, driver: DriverSettings): Pick<ComposeTopology, 'appOrigin'> {
  const { outline, instances } = context
  const [url] = urlsOf(context, driver)
  if (url === undefined) return {}
  const [instance] = findInstances(outline, instances, url.hostname)
  if (instance === undefined) return {}
  url.hostname = targetName(instance)
  return { appOrigin: url.origin }
}

function refuseUnknownPrimary(file: SourceFile): never {
  return reject(
    file,
    ['workload'],
    'this workload cannot identify the primary. For a single database, list it under "dependencies". Otherwise add "primary: { http: \':PORT/PATH\', standby: \':PORT/PATH\' }" or "primary: { exec: [COMMAND] }", or "primary: none" if several members accept writes.',
  )
}

interface Cluster {
  readonly members: readonly Member[]
  readonly primary?: TopologySettings['primary']
  readonly isSharded?: boolean
}

function clusterOfApp(database: Member | undefined): Cluster {
  return database === undefined ? { members: [], primary: 'none' } : { members: [database] }
}

/**
 * Whether a URL leads to the primary, and not to another dependency. A host that is no dependency is presumed to be a
 * proxy.
 */
function leadsToPrimary({ outline, instances }: Context, url: string, stores: readonly ResolvedStore[]): boolean {
  const { scheme, hosts } = parseDatabaseUrl(url)
  const named = hosts.flatMap(({ host }) => findInstances(outline, instances, host))
  const { store } =
    stores.find(({ instance }) => named.includes(instance)) ??
    stores.find((candidate) => candidate.store.isPrimary) ??
    {}
  return store?.isPrimary === true && store.product === scheme
}

/** Finds the cluster. An app whose topology names no database has no members. */
function findCluster(context: Context, drivers: readonly DriverSettings[]): Cluster {
  const { file, settings, outline, instances } = context
  const urls = drivers.flatMap((driver) => databaseUrlOf(driver) ?? [])
  const lacksProbe = settings.primary === undefined && urls.length === 0
  if (lacksProbe && drivers[0]!.kind !== 'command' && !describesCluster(settings))
    return { members: [], primary: 'none' }
  const shards = instances.filter(({ source }) => isShard(source, outline.services.get(source)!))
  if (lacksProbe && shards.length === 0) refuseUnknownPrimary(file)
  const members = findMembers(context, urls)
  const isSharded = members.some(({ instance }) => shards.includes(instance))
  if (lacksProbe && !isSharded) refuseUnknownPrimary(file)
  return { members, isSharded, primary: settings.primary ?? (isSharded ? 'none' : undefined) }
}

/** @throws RunbookInvalid */
export function resolveWorkload({ layout, ...context }: Context & { readonly layout: Layout }) {
  const { file } = context
  const drivers = layout.regions.map((region) => driverFor(context, region))
  const workloads = layout.regions.map((region) => localWorkload(context, region))
  const urls = drivers.flatMap((driver) => databaseUrlOf(driver) ?? [])
  const stores = resolveDependencies(context)
  const isApp = stores.length > 0
  const managed = stores.find(({ store }) => store.isPrimary)
  const url = urls.find((text) => !isApp || leadsToPrimary(context, text, stores))
  const { members, primary, isSharded } = isApp ? clusterOfApp(managed) : findCluster(context, drivers)
  if (members.length > 0 && members.every(({ instance }) => instance.isDormant))
    reject(file, ['dormant'], 'every database member is dormant, so the workload cannot start. Remove the primary.')
  const roleProbe: ComposeTopology['roleProbe'] =
    primary === 'none' ? 'none' : primary !== undefined && 'exec' in primary ? 'exec' : 'client'
  const probeOf = ({ instance: { networkOwner: host }, port }: Member) =>
    typeof primary === 'object' && 'http' in primary
      ? {
          url: `http://${host}${primary.http}`,
          standbyUrl: `http://${host}${primary.standby}`,
        }
      : { url: typeof managed?.endpoint === 'string' ? managed.endpoint : memberUrl(url ?? '', host, port) }
  const [first] = drivers
  const driver = first?.kind === 'url' ? parseDatabaseUrl(first.url).scheme : String(first?.kind)
  // A shard lacks the keys of the others, so it cannot be read directly.
  const replicas = members.flatMap(({ instance: { service, networkOwner }, port }) =>
    url === undefined || isSharded ? [] : [{ service, url: memberUrl(url, networkOwner, port) }],
  )
  const clientOf = (area: Area) => ({
    replicas,
    ...(isApp && { stores: Object.fromEntries(stores.map(({ store, endpoint }) => [store.service, endpoint])) }),
    driver: driverFor(context, nearestRegion(layout, area)),
    members: members
      .filter(({ instance }) => roleProbe === 'client' && String(instance.site) === area)
      .map((member) => ({ service: member.instance.service, ...probeOf(member) })),
  })
  return {
    clients: mapSites(areasOf(layout), clientOf),
    setupRequests: setupRequestsOf(context.settings.setup, {
      file,
      requireHost: (host, path) => requireHost(context, host, path),
    }),
    instances: withCounterparts(context.outline, context.instances, workloads).map((candidate): Instance =>
      members.some(({ instance }) => instance.service === candidate.service)
        ? { ...candidate, role: 'replica' }
        : candidate,
    ),
    driver,
    ...capabilitiesOf(context.settings, driver),
    ...findEntryPoints(context, layout.regions),
    ...findAppOrigin(context, first!),
    ...describeWrite(drivers),
    ...describeEffect(first),
    ...(drivers.some(hasVerify) && { hasVerify: true }),
    ...(first!.kind === 'http' && first!.tables && { hasTables: true }),
    ...describeRequests(first!),
    ...describePages(context.settings),
    bypassed: findBypassed(context, members),
    ...describeWorkers(context, stores),
    roleProbe,
    ...(isApp && { dependencies: stores.map(({ store }) => store) }),
  }
}
