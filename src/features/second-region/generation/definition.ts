// Turns the definition of an app in one region into that of the same app in two. Pure.
import { dirname, resolve } from 'node:path'
import { loginOf } from '#databases/replication.ts'
import { memberUrl, parseDatabaseUrl } from '#databases/url.ts'
import { checkLayout } from '#plan/topology/layout-problems.ts'
import type { Problem } from '#schema/problem.ts'
import { RunbookInvalid } from '#plan/files/problems.ts'
import { acceptedPathsOf } from '#schema/topology/accept.ts'
import { areasOf, type Layout, mapSites } from '#schema/topology/layout.ts'
import { maxDataAgeMs, regionA, regionB, replicaRpoMs, type SecondRegion, twinOf } from '../topology.ts'
import type { StackTraits } from '#schema/topology/traits.ts'
import { areaName } from '#schema/topology/sites.ts'
import { isWithinPath } from '#util/paths.ts'
import { withPublicNames } from '#util/secrets.ts'
import type { Outline } from '#compose/load/outline.ts'
import type { ComposeTopology, Instance, ManagedStore } from '#compose/topology.ts'
import { generateSecondRegion, listBackupWriters, listTwinned, type RegionPlan } from './generate.ts'
import { checkSecondRegion } from './refusals.ts'
import type { Definition } from '#compose/load/definition.ts'

function planOf({ settings, topology }: Definition, secondRegion: SecondRegion): RegionPlan {
  const urls = secondRegion.replicated.map(
    (name) => [name, parseDatabaseUrl(settings.dependencies[name]!.url!)] as const,
  )
  const jobs = topology.instances.filter(({ role }) => role === 'job').map(({ source }) => source)
  return { ...secondRegion, urls: Object.fromEntries(urls), jobs, outside: settings.outside }
}

/** The layout of the two regions. The clients are outside both, so that they outlast the loss of either. */
function layoutOf({ file, settings }: Definition): Layout {
  const { pattern, delay } = settings['second-region']
  const users = pattern === 'one-writer' ? { 'users-a': regionA, 'users-b': regionB } : { users: regionA }
  const entries = Object.entries({ a: regionA, b: regionB, ...users })
  const areas = Object.fromEntries(entries.map(([area, region]) => [areaName.parse(area), region]))
  const sites = { regions: [regionA, regionB], areas, witness: null }
  const { links, problems } = checkLayout(sites, { ...settings, links: delay })
  const describe = (problem: Problem): string =>
    file.describe(problem.path[0] === 'links' ? { ...problem, path: ['second-region', 'delay'] } : problem)
  if (problems.length > 0) throw new RunbookInvalid(problems.map(describe))
  return { ...sites, links }
}

function outlineOf(outline: Outline, plan: RegionPlan): Outline {
  const project = generateSecondRegion(outline.project, plan)
  const originalOf = (name: string): string => name.replace(/(-writer)?(-copy)?(-b)?$/, '')
  return {
    ...outline,
    project,
    services: new Map(Object.entries(project.services)),
    describe: (name, ...rest) => outline.describe(outline.services.has(name) ? name : originalOf(name), ...rest),
  }
}

/**
 * The containers of both regions. All but the user's own are dormant, because only the operator knows when they may
 * start.
 */
function instancesOf({ topology, outline }: Definition, plan: RegionPlan, generated: Outline): readonly Instance[] {
  const originals = topology.instances.map((instance): Instance => ({
    ...instance,
    site: instance.site && regionA,
    role: instance.service === plan.replicated[0] ? 'replica' : instance.role === 'job' ? 'job' : 'service',
    ...(instance.runsWith && { runsWith: regionA }),
  }))
  const twinned = listTwinned(outline.project, plan)
  const twins = originals
    .filter(({ source }) => twinned.includes(source))
    .map((original): Instance => ({
      ...original,
      source: twinOf(original.source),
      service: twinOf(original.service),
      networkOwner: twinOf(original.networkOwner),
      site: original.site && regionB,
      ...(original.role === 'job' && { runsWith: regionB }),
      copyOf: original.copyOf ?? original.service,
      duplicateOf: original.source,
      isDormant: true,
    }))
  const known = new Set([...originals, ...twins].map(({ source }) => source))
  const helpers = [...generated.services.keys()]
    .filter((name) => !known.has(name))
    .map((name): Instance => ({
      source: name,
      replica: 1,
      service: name,
      networkOwner: name,
      site: name.endsWith(twinOf('')) ? regionB : regionA,
      role: 'service',
      isDormant: true,
      isGenerated: true,
    }))
  return [...originals, ...twins, ...helpers]
}

/** The dependencies in two regions. A store has a real replica here, so no failover of it is emulated. */
function dependenciesOf(
  { dependencies = [] }: ComposeTopology,
  instances: readonly Instance[],
): readonly ManagedStore[] {
  return dependencies.flatMap(({ product: _product, isPrimary: _isPrimary, ...store }) => {
    const twin = instances.find(({ service }) => service === twinOf(store.service))
    const original = { ...store, site: regionA }
    if (twin === undefined) return [original]
    return [original, { ...store, service: twin.service, networkOwner: twin.networkOwner, site: regionB }]
  })
}

/**
 * The settings of the load clients. Each has the user's workload, in which the stack's names mean the services of its
 * nearest region.
 */
function clientsOf(
  { clients, settings }: Definition,
  layout: Layout,
  database: string | undefined,
): Definition['clients'] {
  const { driver } = Object.values(clients)[0]!
  if (database === undefined) return mapSites(areasOf(layout), () => ({ driver, replicas: [], members: [] }))
  const url = settings.dependencies[database]!.url!
  const memberOf = (service: string) => ({
    service,
    url: memberUrl(url, service, parseDatabaseUrl(url).hosts[0]!.port),
  })
  const members = new Map<string, string>([
    [regionA, database],
    [regionB, twinOf(database)],
  ])
  // A `verify` query may be for another store.
  const replicas = Object.values(clients)[0]!.replicas.length === 0 ? [] : [...members.values()].map(memberOf)
  return mapSites(areasOf(layout), (area) => ({
    driver,
    replicas,
    members: members.has(area) ? [memberOf(members.get(area)!)] : [],
  }))
}

/** A copy leaves out the accepted paths within it, such as logs. */
function copiesOf({ settings }: Definition): SecondRegion['copies'] {
  return settings['second-region'].copy.map((copy) => {
    const inner = acceptedPathsOf(settings.accept, copy.service).filter((path) => isWithinPath(copy.path, path))
    return { ...copy, skipped: inner.filter((path) => path !== copy.path) }
  })
}

function traitsOf({ settings }: Definition, secondRegion: SecondRegion, instances: readonly Instance[]): StackTraits {
  const { pattern, replicated, copies, fromBackup } = secondRegion
  const { account, 'keep-text': keepsText } = settings['second-region']
  const hasRealData = fromBackup !== undefined
  const names = instances.filter(({ isGenerated }) => !isGenerated).map(({ service }) => service)
  const twinned = names.filter((name) => names.includes(twinOf(name)))
  return {
    hasManualFailover: true,
    rebuildsFormerPrimary: true,
    replacesConnections: true,
    laggingStores: replicated,
    backupWithinMs: pattern === 'backup' || copies.length > 0 ? maxDataAgeMs(secondRegion) : undefined,
    restoresBackup: pattern === 'backup' || undefined,
    hasRealData: hasRealData || undefined,
    lacksAccount: (hasRealData && account === undefined) || undefined,
    withholdsText: (hasRealData && !keepsText) || undefined,
    standbyServices: Object.fromEntries(twinned.map((name) => [name, twinOf(name)])),
  }
}

/** @throws RunbookInvalid if the stack can have no second region */
export function withSecondRegion(definition: Definition): Definition {
  const { topology, settings } = definition
  const stated = settings['second-region']
  const replicated = checkSecondRegion(definition).map(({ service }) => service)
  const logins = replicated.map((name) => {
    const url = parseDatabaseUrl(settings.dependencies[name]!.url!)
    const { host: _host, ...login } = loginOf(url, name)
    return [name, { ...login, scheme: url.scheme }] as const
  })
  const secondRegion: SecondRegion = {
    pattern: stated.pattern,
    replicated,
    logins: Object.fromEntries(logins),
    copies: copiesOf(definition),
    backups: stated.backups,
    backupWriters:
      stated.backups === undefined ? undefined : listBackupWriters(definition.outline.project, stated.backups),
    fromBackup: stated['from-backup'] && resolve(dirname(definition.file.path), stated['from-backup']),
    intervalMs: stated.interval,
    firstRegionOnly: stated['first-region-only'],
  }
  const plan = planOf(definition, secondRegion)
  const layout = layoutOf(definition)
  const outline = outlineOf(definition.outline, plan)
  const instances = instancesOf(definition, plan, outline)
  const withTwins = (names: readonly string[] = []): readonly string[] =>
    names.flatMap((name) => (instances.some(({ service }) => service === twinOf(name)) ? [name, twinOf(name)] : name))
  const { hosts, port } = topology.entryPoints!
  const entry = Object.values(hosts)[0]!
  const traits = traitsOf(definition, secondRegion, instances)
  const rpo = traits.backupWithinMs ?? replicaRpoMs
  // Without a write, no RPO can be measured.
  const objectives =
    topology.driver === 'http' ? { ...topology.defaults.objectives, rpo } : topology.defaults.objectives
  return {
    ...definition,
    outline,
    // The commands of the recovery plan have these names, even if one of them is also the password.
    secrets: withPublicNames(
      definition.secrets,
      logins.flatMap(([, login]) => [login.user, login.database]),
    ),
    clients: clientsOf(definition, layout, replicated[0]),
    topology: {
      ...topology,
      ...layout,
      home: regionA,
      label: `${topology.label}, ${stated.pattern}`,
      secondRegion,
      ...traits,
      instances,
      dependencies: dependenciesOf(topology, instances),
      apps: withTwins(topology.apps),
      bypassed: withTwins(topology.bypassed),
      entryPoints: { hosts: { [regionA]: entry, [regionB]: twinOf(entry) }, port },
      appOrigin: topology.appOrigin!.replace(/\.local\b/, `.${regionA}`),
      roleProbe: replicated.length === 0 ? 'none' : 'client',
      steering: 'glb',
      defaults: { ...topology.defaults, objectives },
    },
  }
}
