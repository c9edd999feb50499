// Drafts a topology for a compose file. A value that cannot be inferred is left open, below a comment with a question
// for the user.
import { builtInRunbooks } from '#plan/runbook/built-in.ts'
import { globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { providersOf } from '#databases/providers.ts'
import { findScheme, nameOf, namesWithPurpose } from '#databases/registry.ts'
import { EnvironmentError } from '#util/errors.ts'
import { findSecrets, redactor } from '#util/secrets.ts'
import { shellQuote } from '#util/shell-quote.ts'
import { composeService, type Mount } from '../load/compose-model.ts'
import { adminPasswordVariable } from '../load/administrator.ts'
import { openValue } from '../load/definition.ts'
import { readOptionalFile } from '../load/expansion.ts'
import { withoutOmitted } from '../load/omit.ts'
import { type Outline, serviceVariables } from '../load/outline.ts'
import { commandLine, isShard, recognize } from '../load/recognize.ts'
import { checkComment } from '../search/edit-topology.ts'
import { findSourceSecrets } from '../load/secrets.ts'
import { displayPath, type Variables } from '../load/source-file.ts'
import { firedrill } from '#world/host/checkout.ts'
import { type Candidate, type Group, listCandidates, namesOf, portsOf, stemOf, textOf, uses } from './candidates.ts'
import { type DraftedDependency, findDependencies, standardPortOf } from './dependencies.ts'
import { findOmissions, findPermissions, warnAboutDockerHost } from './isolation.ts'
import { addressOf, type Answer, type Context, databaseUrl, draftHints, sentinelUrl } from './urls.ts'

/** The settings that the draft lists for each drill: those that users most often change, with their default values. */
const drills = {
  'database-failover': ['objectives: { app-recovery: 10s }'],
  'region-loss': ['objectives: { rto: 120s }'],
}

const secondRegionHint =
  '# "firedrill run region-loss" moves the app to a generated second region, and shows what it loses.'

interface Plan {
  /** Absent if nothing can fail over, so that the stack can only be mapped. */
  readonly drill?: keyof typeof drills
  /** Parts of the file, of which some may be empty. */
  readonly sections: readonly string[]
  readonly warnings: readonly string[]
  readonly needsDriver?: boolean
  /** Set if the stack is an app with data, which `record` prepares for the loss of its region. */
  readonly isApp?: boolean
}

interface DraftOptions {
  /** The value of the `compose` key. */
  readonly compose: readonly string[]
  readonly environment: Variables
}

type Kinds = readonly Candidate['kind'][]
const regionNames = ['us-east-1', 'eu-central-1', 'ap-southeast-2']
const replication = /repl(ica|set)|slave|standby|secondary|primary|master|cluster|patroni|repmgr|autoctl|shard/i

const flow = (value: unknown): string =>
  stringify(value, { collectionStyle: 'flow', flowCollectionPadding: false, singleQuote: true, lineWidth: 0 }).trim()
const ofKind = (group: Group, kind: Candidate['kind']): Group => group.filter((other) => other.kind === kind)
/** The sets of numbered services, such as db1 and db2. */
const similar = (group: Group): Group[] => [...Map.groupBy(group, stemOf).values()].filter(({ length }) => length > 1)
const nearest = (group: Group): string => (group.length === 1 ? group[0]!.service : `{local:${namesOf(group).join()}}`)

const isCoordinator = (kind: Candidate['kind']): boolean => findScheme(kind)?.database.service.purpose === 'coordinator'
const hasQuorum = (kind: Candidate['kind']): boolean =>
  kind === 'coordinator' || kind === 'sentinel' || draftHints(kind).hasQuorum === true
/** The images of products without a driver whose clusters need a majority. */
const quorumImage = /minio(:|$)|(elastic|open)search(:|$)|cockroach|yugabyte|rabbitmq|rqlite|typesense/

/** The kinds of store, in order of preference. */
function listStoreKinds(): Kinds {
  return [
    ...namesWithPurpose('database'),
    'database',
    ...namesWithPurpose('cache'),
    ...namesWithPurpose('broker'),
    'broker',
    ...namesWithPurpose('coordinator'),
  ]
}

/**
 * Formats a YAML entry below a comment, or below a question if its value is left open.
 * @param key the key, with its indentation
 * @param comment explains where a known value came from
 */
function entry(key: string, { value, question }: Answer, comment = ''): string {
  const comments = question === undefined ? comment.split('\n') : [question, `For example: ${value}`]
  const indent = ' '.repeat(key.search(/\S/))
  return [
    ...comments.map((line) => `${indent}# ${line}`),
    `${key}: ${question === undefined ? value : openValue}`,
  ].join('\n')
}

function listEntry(key: string, group: Group, comment: string): string {
  return group.length === 0 ? '' : entry(key, { value: flow(namesOf(group)) }, comment)
}

/** Asks the user for the app's URL. firedrill can search for requests only if the database is under `dependencies`. */
function askForCheck(apps: Group): string {
  const copies = apps.filter((app) => stemOf(app) === stemOf(apps[0]!))
  const question = "Which URL of your app queries the database? Use the service's name and its container port."
  const url = entry('    get', { value: flow(`http://${nearest(copies)}:PORT/PATH`), question })
  return [checkComment, 'workload:\n  check:', url].join('\n')
}

const setupExample = `# A world starts with empty volumes. If the app needs migrations or a user, name the commands:
# setup:
#   - { in: SERVICE, command: ./manage.py migrate }`

function dependencyEntry({ candidate: { service }, key, ...answer }: DraftedDependency): string {
  if (answer.question !== undefined) return `  ${service}:\n${entry(`    ${key}`, answer)}`
  return `  ${service}: { ${key}: ${key === 'url' ? flow([answer.value]).slice(1, -1) : answer.value}, optional: false }`
}

function providerExample({ candidate: { kind, service }, key }: DraftedDependency): string {
  const names = key === 'url' ? providersOf(nameOf(findScheme(kind)!.database)) : []
  if (names.length === 0) return ''
  return `# To drill only the failovers that its provider documents, give ${service} a "provider": ${names.join(', ')}.`
}

function planApp(dependencies: readonly DraftedDependency[]): Plan {
  const setsPassword = dependencies.some(({ value }) => value.includes(adminPasswordVariable))
  const lines = [
    '# The services that the app uses, which are drilled in turn. Set "optional: true" if it must keep serving without one.',
    providerExample(dependencies[0]!),
    setsPassword ? `# firedrill sets ${adminPasswordVariable} in its own copy.` : '',
    'dependencies:',
    ...dependencies.map(dependencyEntry),
  ]
  const sections = [lines.filter(Boolean).join('\n'), setupExample]
  return { drill: 'database-failover', sections, warnings: [], isApp: true }
}

/** The URL of a cluster. It goes through the stack's proxies or Sentinels, if there are any. */
function clusterUrl(context: Context, members: Group, proxies: Group): Answer {
  const { kind } = members[0]!
  const sentinels = ofKind(context.all, 'sentinel')
  const hasMonitors = findScheme(kind)?.database.schemes.some(({ namesMonitors }) => namesMonitors)
  if (proxies.length === 0)
    return hasMonitors && sentinels.length > 0
      ? sentinelUrl(context, members, sentinels)
      : databaseUrl(context, members)
  const bound = textOf(proxies)
    .matchAll(/\bbind \S*:(\d+)/g)
    .map(([, port]) => Number(port))
  const offered = [...proxies.flatMap(portsOf), ...bound]
  const ports = draftHints(kind).proxyPorts?.filter((port) => offered.includes(port)) ?? []
  const answer = databaseUrl(context, members, `${nearest(proxies)}:${ports[0] ?? 'PORT'}`)
  if (ports.length === 1 && new Set(proxies.map(stemOf)).size === 1) return answer
  return { ...answer, question: 'Which proxy and port lead to the primary?' }
}

const areShards = (members: Group): boolean => members.some(({ source, settings }) => isShard(source, settings))

/** Returns the reason why no probe could find a single primary, or null. */
function whyWithoutRoles(members: Group): string | null {
  const description = `${members[0]!.settings.image} ${textOf(members)}`
  if (draftHints(members[0]!.kind).multiPrimary?.test(description))
    return 'Every member of this cluster accepts writes.'
  return areShards(members) ? 'Each shard has its own primary, so the cluster is measured without roles.' : null
}

function clusterWorkload(context: Context, members: Group): Pick<Plan, 'sections' | 'needsDriver'> {
  const { kind } = members[0]!
  const others = context.all.filter((other) => !members.includes(other))
  const unknown = ofKind(others, undefined)
  const proxies = ofKind(others, 'balancer').filter((proxy) => uses(proxy, members) || !uses(proxy, unknown))
  const apps = unknown.filter((app) => uses(app, [...members, ...proxies, ...ofKind(others, 'sentinel')]))
  const probe = entry('primary', {
    question:
      'Which "http" or "exec" probe succeeds only on the primary? Write "none" if several members accept writes, as shards do.',
    value: draftHints(kind).primary ?? "{ http: ':PORT/PATH', standby: ':PORT/PATH' }",
  })
  const reason = whyWithoutRoles(members)
  const primary = reason === null ? probe : entry('primary', { value: 'none' }, reason)
  if (apps.length > 0) return { sections: [askForCheck(apps), primary] }
  const description = `${members[0]!.settings.image} ${textOf(members)}`
  const { unsupported } = draftHints(kind)
  const isUnsupported = unsupported?.test(description) && ofKind(others, 'sentinel').length === 0
  if (findScheme(kind) !== undefined && !isUnsupported)
    return {
      sections: [
        entry(
          'workload',
          clusterUrl(context, members, proxies),
          "No app was found, so firedrill's own client uses this URL.",
        ),
        reason === null ? '' : primary,
      ],
    }
  const command = entry('  command', {
    question: 'This system has no built-in driver. Have you completed driver/driver.py? Then enter its command.',
    value: flow(['python3', '/workload/driver/driver.py', ...(proxies.length > 0 ? proxies : members).map(addressOf)]),
  })
  return { sections: [`workload:\n  build: ./driver\n${command}`, primary], needsDriver: true }
}

/**
 * Whether the services certainly form one cluster. The same image or product is not enough evidence: a client may use
 * the servers' image, and an unrelated database may be the same product.
 */
function areCertainMembers(group: Group): boolean {
  const { kind } = group[0]!
  if (group.every((member) => areShards([member]))) return true
  if (kind === undefined || draftHints(kind).hasArbiters) return false
  if (new Set(group.map(stemOf)).size === 1) return true
  // Several sets of numbered services may be separate shards, each with its own primary.
  if (similar(group).length > 1) return false
  const programs = group.flatMap(({ settings }) => /^[^-\s]\S*/.exec(commandLine(settings['command'])) ?? [])
  const replicating = group.filter(({ service, text }) => replication.test(`${service} ${text}`))
  const isConnected = (member: Candidate): boolean =>
    replicating.some((other) => other === member || uses(other, [member]))
  return new Set(programs).size <= 1 && (group.every(isConnected) || (group.length === 2 && programs.length === 0))
}

function findWeaknesses(group: Group, regionCount: number): readonly string[] {
  const [first] = group
  const names = namesOf(group).join(', ')
  // The first region receives the largest part of each group.
  const largest = Math.ceil(group.length / regionCount)
  const warnings: string[] = []
  const needsMajority = hasQuorum(first?.kind) || (group.length > 1 && quorumImage.test(first?.settings.image ?? ''))
  if (needsMajority && 2 * largest >= group.length)
    warnings.push(
      `the quorum of ${names} depends on one region: ${regionNames[0]} has ${largest} of ${group.length} votes. Use three or five members.`,
    )
  if (first?.kind === 'balancer' && group.length === 1)
    warnings.push(
      `${names} is the only load balancer, so it is a single point of failure. Under "outside" it never fails, and traffic through it has no delay.`,
    )
  if (/--wsrep[-_]new[-_]cluster|--force-new-cluster/.test(textOf(group)))
    warnings.push(
      `one of ${names} has a bootstrap flag. If the flag is always set, that member forms a second cluster when it restarts.`,
    )
  return warnings
}

/**
 * If the servers' settings name several clusters, returns the first that has several members; otherwise all servers.
 */
function firstCluster(servers: Group): Group {
  const { clusterName } = draftHints(servers[0]!.kind)
  if (clusterName === undefined || areShards(servers)) return servers
  const clusters = Map.groupBy(servers, ({ text }) => [...new Set(text.match(clusterName))].toSorted().join())
  // Do not split the servers if one names no cluster, because its cluster name may be in its image or in a file.
  return clusters.has('') ? servers : (clusters.values().find(({ length }) => length > 1) ?? servers)
}

function planCluster(context: Context, servers: Group): Plan {
  const members = firstCluster(servers)
  const running = context.all.filter(({ kind }) => kind !== 'job')
  const owners = running.filter(({ service, networkOwner }) => service === networkOwner)
  const groups = [...Map.groupBy(owners, (owner) => (owner.kind !== 'tool' && owner.kind) || stemOf(owner)).values()]
  const regionCount = Math.min(regionNames.length, Math.max(...groups.map(({ length }) => length)))
  const isPlaced = ({ kind }: Candidate): boolean => listStoreKinds().includes(kind) || hasQuorum(kind)
  const spread = groups.filter((group) => group.length > 1 || isPlaced(group[0]!))
  const withSidecars = (group: Group): Group =>
    running.filter(({ networkOwner }) => namesOf(group).includes(networkOwner))
  const regions = regionNames.slice(0, regionCount).map((region, index) => {
    const placed = spread.flatMap((group) => group.filter((_, at) => at % regionCount === index))
    return `  ${region}: ${flow(namesOf(withSidecars(placed)))}`
  })
  const outside = withSidecars(groups.filter((group) => !spread.includes(group)).flat())
  const question = areCertainMembers(members)
    ? undefined
    : 'Which services store the same data? Omit other shards, clients, coordinators, arbiters and routers.'
  const workload = clusterWorkload(context, members)
  const warnings = groups.flatMap((group) => findWeaknesses(group, regionCount))
  const untested = namesOf(servers.filter((server) => !members.includes(server)))
  if (untested.length > 0)
    warnings.push(
      `only the cluster of ${namesOf(members).join(', ')} is measured. To measure ${untested.join(', ')}, change "members" and "workload".`,
    )
  if (areShards(members))
    warnings.push(
      'the cluster is sharded, and only the shards that the workload uses are tested. Send "write" requests with keys that reach all of them.',
    )
  const sections = [
    [
      '# Similar services are spread evenly, 80 ms apart. Change this to match production.',
      'regions:',
      ...regions,
    ].join('\n'),
    listEntry('outside', outside, 'These have one instance each. No delay or fault affects them.'),
    entry('members', { value: flow(members.map(addressOf)), question }, 'These store the data.'),
    ...workload.sections,
  ]
  return {
    ...workload,
    drill: 'region-loss',
    sections,
    warnings,
  }
}

/** Advises on a missing database, which some projects keep in a second compose file. */
function findFileWithDatabase(file: string): string | undefined {
  const hasDatabase = (path: string): boolean => {
    const images = readOptionalFile(path)?.match(/(?<=^ +image: *)\S+/gm) ?? []
    return images.some((image) => findScheme(recognize('', composeService.parse({ image }))))
  }
  const siblings = globSync(join(dirname(file), '*compose*.{yml,yaml}')).filter((path) => path !== file)
  return siblings.toSorted().find(hasDatabase)
}

const isWritableFolder = ({ type, read_only: isReadOnly }: Mount): boolean => type !== 'tmpfs' && isReadOnly !== true

function adviseOnMissingDatabase(file: string): string {
  const other = findFileWithDatabase(file)
  if (other !== undefined)
    return `${other} has one; try: ${firedrill} init --from ${shellQuote(file)} --from ${shellQuote(other)}`
  return 'Set COMPOSE_PROFILES if one has a profile, or name the file that has it with --from.'
}

function allowEntry(all: Group): string {
  const needed = findPermissions(all)
  if (needed.size === 0) return ''
  return entry('allow', {
    value: flow(needed),
    question: `May ${[...needed.keys()].join(', ')} have access to this machine? If not, list the service under "omit", or delete this key to see the settings to remove.`,
  })
}

function omitEntry(omitted: readonly string[]): string {
  const comment = 'The drill runs without these, because they run tests or have control of Docker.'
  return omitted.length === 0 ? '' : entry('omit', { value: flow(omitted) }, comment)
}

/**
 * Whether the stack has a failover manager that can promote a replica. If the servers use a coordinator such as etcd,
 * one is assumed, even if their image does not name it.
 */
function canPromote({ all }: Context, servers: Group): boolean {
  const { promoter } = draftHints(servers[0]!.kind)
  const coordinators = all.filter(({ kind }) => kind === 'coordinator' || isCoordinator(kind))
  if (promoter === undefined || servers.some((server) => uses(server, coordinators))) return true
  // Ignore an app's settings, which may mention a failover manager that exists only in production.
  const helpers = all.filter(
    (other) => other.kind !== undefined || promoter.test(`${other.service} ${other.settings.image}`),
  )
  return helpers.some(({ service, kind, settings, text }) =>
    promoter.test(`${service} ${kind} ${settings.image} ${text}`),
  )
}

function choosePlan(context: Context, file: string): Plan {
  const { all } = context
  const byKind = listStoreKinds().map((kind) => ofKind(all, kind))
  const stores = byKind.flat()
  const replicated = byKind.filter(
    (group) =>
      group.length > 1 && (similar(group).length > 0 || replication.test(namesOf(group).join() + textOf(group))),
  )
  const unknown = ofKind(all, undefined)
  // The copies of one service behind a proxy are an app.
  const isProxied = stores.length === 0 && ofKind(all, 'balancer').length > 0
  const unknownCluster = similar(unknown)
    .filter(([first]) => standardPortOf(first!) === undefined || quorumImage.test(first!.settings.image ?? ''))
    .find((group) => !isProxied || group[0]!.source !== group[1]!.source)
  // If the only known stores are coordinators such as etcd, drill the unrecognized cluster that they probably serve.
  if (unknownCluster !== undefined && stores.every(({ kind }) => isCoordinator(kind)))
    return planCluster(context, unknownCluster)
  const cluster = replicated.find((group) => canPromote(context, group))
  if (cluster !== undefined) return planCluster(context, cluster)
  const dependencies = findDependencies(context)
  const hasApp = unknown.some((app) => standardPortOf(app) === undefined)
  // Without an app, replicas can only be drilled as a cluster. Their image may contain a program that promotes one.
  if (!hasApp && replicated[0] !== undefined) {
    const plan = planCluster(context, replicated[0])
    const warning = `found nothing that promotes one of ${namesOf(replicated[0]).join(', ')}. Unless their image does, region-loss fails.`
    return { ...plan, warnings: [...plan.warnings, warning] }
  }
  if (dependencies.length > 0 && all.length > 1) return planApp(dependencies)
  if (!hasApp && stores.length > 0)
    throw new EnvironmentError(
      `${file} has neither an app nor a replica of ${stores[0]!.service}. Add one, or name another file with --from.`,
    )
  const reason = `found no database, volume or other dependency among the services of ${file} (${namesOf(all).join(', ')}). ${adviseOnMissingDatabase(file)}`
  const keepsFiles = unknown.some(({ settings }) => settings.volumes.some(isWritableFolder))
  if (keepsFiles) {
    const hint =
      findFileWithDatabase(file) &&
      `found no database in ${file}, so only its volumes are drilled. ${adviseOnMissingDatabase(file)}`
    return { drill: 'region-loss', sections: [setupExample], warnings: hint ? [hint] : [], isApp: true }
  }
  if (all.length === 1) throw new EnvironmentError(reason)
  return {
    sections: [setupExample],
    warnings: [`the stack can be mapped, but has no failover drill: ${reason}`],
  }
}

function drillsEntry({ drill, isApp }: Plan): string {
  if (drill === undefined || !builtInRunbooks({ isOneRegionApp: isApp }).has(drill)) return ''
  return [
    '# "firedrill run" runs these built-in runbooks. "firedrill list" shows the others.',
    `drills:\n  ${drill}:`,
    ...drills[drill].map((setting) => `    ${setting}`),
    ...(drill === 'database-failover' ? [secondRegionHint] : []),
  ].join('\n')
}

/** @throws EnvironmentError if the stack has nothing to fail over or to map */
export function draftTopology(
  outline: Outline,
  { compose, environment }: DraftOptions,
): Plan & { readonly text: string } {
  const { path } = outline.files[0]!
  const redact = redactor([...findSourceSecrets(outline, outline.values), ...findSecrets(outline.project)])
  const omitted = findOmissions(listCandidates(outline))
  const kept = withoutOmitted(outline, omitted)
  const all = listCandidates(kept)
  const variables = { ...outline.values, ...serviceVariables(kept), ...environment }
  const plan = choosePlan({ all, variables, redact }, displayPath(path))
  const warnings = [...plan.warnings, ...warnAboutDockerHost(all)]
  const unset = entry('environment', {
    value: flow(Object.fromEntries(outline.unset.map((name) => [name, '']))),
    question: `What are the values of ${outline.unset.join(', ')}? Set them in .env and delete this key, or set them here unless they are secret.`,
  })
  const sections = [
    '# A firedrill topology; see docs/reference/compose-stacks.md. Variables come from your shell, the services or .env.',
    `compose: ${flow(compose.length === 1 ? compose[0] : compose)}`,
    outline.unset.length === 0 ? '' : unset,
    omitEntry(omitted),
    allowEntry(all),
    ...warnings.map((warning) => `# Warning: ${warning}`),
    ...plan.sections,
    listEntry('jobs', ofKind(all, 'job'), 'Judging by their names, commands or dependents, these run once and exit.'),
    drillsEntry(plan),
  ]
  return { ...plan, warnings, text: `${sections.filter(Boolean).join('\n\n')}\n` }
}
