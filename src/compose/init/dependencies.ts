// Finds the services that an app depends on.
import { findScheme } from '#databases/registry.ts'
import { otherNames } from '../load/compose-model.ts'
import { defaultPortOf } from '../load/recognize.ts'
import { type Candidate, type Group, portsOf, textOf, uses } from './candidates.ts'
import { addressOf, type Answer, type Context, databaseUrl } from './urls.ts'

export interface DraftedDependency extends Answer {
  readonly candidate: Candidate
  readonly key: 'url' | 'port'
}

export const standardPortOf = ({ source, settings }: Candidate): number | undefined => defaultPortOf(source, settings)

/** The ports at which a service's settings address another: `NAME:PORT`, an HTTP URL, or `X_HOST` with `X_PORT`. */
function findNamedPorts(caller: Candidate, { source, settings }: Candidate): readonly number[] {
  const names = [source, ...otherNames(settings)]
  const text = textOf([caller])
  const stated = [...text.matchAll(/([\w.-]+):(\d+)(?![\w@])/g)].map(([, host, port]) => ({ host, port }))
  const implied = [...text.matchAll(/http:\/\/([\w.-]+)(?![\w.:-])/g)].map(([, host]) => ({ host, port: '80' }))
  const { environment } = caller.settings
  const paired = Object.entries(environment).flatMap(([name, host]) =>
    /HOST(NAME)?$/.test(name) ? { host, port: environment[name.replace(/HOST(NAME)?$/, 'PORT')] } : [],
  )
  return [...stated, ...implied, ...paired]
    .filter(({ host, port }) => names.includes(host ?? '') && /^[1-9]\d*$/.test(port ?? ''))
    .map(({ port }) => Number(port))
}

/** The port of a store. A product may listen on several, so prefer one that appears in other services' settings. */
function portOf({ all }: Context, store: Candidate): number {
  const own = Number(addressOf(store).split(':')[1] ?? standardPortOf(store))
  const named = all.filter((other) => other !== store).flatMap((other) => findNamedPorts(other, store))
  return named.includes(own) ? own : (named[0] ?? own)
}

/** The servers of known products, without their clients, their coordinators and unused spares. */
function findStores({ all }: Context): Group {
  const servers = all.filter((candidate) => candidate.kind !== 'job' && standardPortOf(candidate) !== undefined)
  const apps = all.filter(
    (candidate) => !servers.includes(candidate) && [undefined, 'balancer'].includes(candidate.kind),
  )
  const isUsed = (server: Candidate): boolean => apps.some((app) => uses(app, [server]))
  return servers.filter((server) => {
    const peers = servers.filter((other) => other !== server && standardPortOf(other) === standardPortOf(server))
    const isCoordinator = findScheme(server.kind)?.database.service.purpose === 'coordinator'
    if (isCoordinator && servers.some((other) => other !== server && uses(other, [server]))) return false
    // A client may be named after its store, as in kafka-consumer.
    const isClient = server.replicaOf === undefined && peers.some(({ source }) => source in server.settings.depends_on)
    const isFollowed = peers.some(({ replicaOf }) => replicaOf === server.source)
    return isUsed(server) || isFollowed || !(isClient || peers.some(isUsed))
  })
}

/**
 * Drafts a store's entry under `dependencies`. A database always gets a URL, even if the user must supply the login,
 * because firedrill needs the URL to find lost writes. Any other store gets only a port if its login is unknown.
 */
function draftStore(context: Context, candidate: Candidate): DraftedDependency {
  const database = findScheme(candidate.kind)?.database
  const byPort = { candidate, key: 'port', value: String(portOf(context, candidate)) } as const
  if (database?.loadContents === undefined) return byPort
  const isDatabase = database.service.purpose === 'database'
  // A replica of a database has the accounts of its source.
  const owner = context.all.find(({ source }) => isDatabase && source === candidate.replicaOf) ?? candidate
  const variables = { ...candidate.variables, ...context.variables }
  const url = databaseUrl({ ...context, variables }, [owner], addressOf(candidate))
  return isDatabase || url.question === undefined ? { candidate, key: 'url', ...url } : byPort
}

/**
 * Drafts the entry of a service that is not a known product. It counts as a dependency if another service calls it.
 * Calls from a proxy do not count, because they indicate the app itself. Nor do calls from an internal service, such as
 * a worker, to a service that is exposed to users.
 */
function draftService({ all }: Context, candidate: Candidate): DraftedDependency | undefined {
  const isExposed = (service: Candidate): boolean =>
    'ports' in service.settings || all.some((proxy) => proxy.kind === 'balancer' && uses(proxy, [service]))
  const callers = all
    .filter((other) => other.kind === undefined && standardPortOf(other) === undefined)
    .filter(({ source }) => source !== candidate.source && !(source in candidate.settings.depends_on))
    .filter((caller) => isExposed(caller) || !isExposed(candidate))
  const [port] = callers.flatMap((caller) => findNamedPorts(caller, candidate))
  if (port !== undefined) return { candidate, key: 'port', value: String(port) }
  if (!/(?<![a-z])(db|database|cache)$/.test(candidate.service)) return undefined
  const [stated, ...others] = portsOf(candidate)
  if (stated !== undefined && others.length === 0) return { candidate, key: 'port', value: String(stated) }
  const question = `On which port does ${candidate.service} listen? For Postgres, MySQL or Redis, write "url" instead.`
  return { candidate, key: 'port', value: String(stated ?? 5432), question }
}

/** Finds the dependencies, with the databases first. A dependency is a single container with its own network. */
export function findDependencies(context: Context): readonly DraftedDependency[] {
  const services = context.all.filter(
    (candidate) => candidate.kind === undefined && standardPortOf(candidate) === undefined,
  )
  const rank = ({ candidate }: DraftedDependency): number =>
    Number(findScheme(candidate.kind)?.database.service.purpose !== 'database')
  const isSingle = ({ service, source, networkOwner }: Candidate): boolean =>
    service === networkOwner && context.all.filter((other) => other.source === source).length === 1
  return [
    ...findStores(context).map((store) => draftStore(context, store)),
    ...services.flatMap((service) => draftService(context, service) ?? []),
  ]
    .filter(({ candidate }) => isSingle(candidate))
    .toSorted((left, right) => rank(left) - rank(right))
}
