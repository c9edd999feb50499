// Writes a first topology for a compose file. Every guess is marked with a comment.
import { globSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { stringify } from 'yaml'
import type { ComposeService } from './compose-model.ts'
import { findUnsafeSettings, type Outline } from './outline.ts'
import { readOptionalFile } from './expansion.ts'
import { listInstances } from './placement.ts'
import { recognize, type ServiceKind } from './recognize.ts'
import { stringsIn } from '#runtime/json-strings.ts'
import type { Instance } from './topology.ts'

const regionNames = ['us-east-1', 'eu-central-1', 'ap-southeast-2']
/** In order of preference as the workload's target: etcd next to Postgres is Patroni's coordinator. */
const databaseKinds: readonly ServiceKind[] = ['postgres', 'database', 'redis', 'etcd']
const quorumKinds: readonly ServiceKind[] = ['etcd', 'coordinator', 'sentinel', 'database']

interface Candidate extends Instance {
  readonly settings: ComposeService
  readonly kind: ServiceKind | undefined
  /** See `configurationOf`. */
  readonly text: string
}

const namesOf = (group: readonly Candidate[]): string[] => group.map(({ service }) => service)
const list = (names: readonly string[]): string =>
  stringify(names, { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 }).trim()
const textOf = (group: readonly Candidate[]): string => group.map(({ text }) => text).join('\n')

/** A service's settings, followed by its mounted .conf files without their comments. */
function configurationOf({ files }: Outline, settings: ComposeService): string {
  const words = stringsIn(settings).map(({ text }) => text)
  const mounted = settings.volumes
    .flatMap(({ type, source = '' }) => (type === 'bind' ? resolve(dirname(files[0]?.path ?? ''), source) : []))
    .flatMap((path) => (path.endsWith('.conf') ? path : globSync(`${path}/*.conf`)))
  // A folder may also contain the files of other services.
  const named = mounted.filter((path) => words.some((word) => word.includes(`/${basename(path)}`)))
  const texts = (named.length > 0 ? named : mounted).map((path) =>
    (readOptionalFile(path) ?? '').replaceAll(/#.*/g, ''),
  )
  return [words.join(' '), ...texts].join('\n')
}

/** The first environment variable of the group whose name matches, as [name, value]. */
function findVariable(group: readonly Candidate[], pattern: RegExp): readonly [string, string | null] | undefined {
  return group.flatMap(({ settings }) => Object.entries(settings.environment)).find(([name]) => pattern.test(name))
}

/** `SERVICE`, or `SERVICE:PORT` if its configuration states a port. */
function addressOf(candidate: Candidate): string {
  const { service, kind, text } = candidate
  const variable = kind === 'sentinel' ? /SENTINEL_PORT(_NUMBER)?$/ : /^(PGPORT|(POSTGRESQL|REDIS|VALKEY)_PORT_NUMBER)$/
  const port = findVariable([candidate], variable)?.[1] || /(?:--|^)port[ =]+([1-9]\d*)/m.exec(text)?.[1]
  return port === undefined ? service : `${service}:${port}`
}

/** Refers to the variable that holds the password. The password itself is never copied. */
function guessUrl({ files }: Outline, members: readonly Candidate[], sentinels: readonly Candidate[]): string | null {
  const [hosts, kind, text] = [members.map(addressOf).join(','), members[0]?.kind, textOf(members)]
  const find = (...patterns: RegExp[]) => patterns.map((each) => findVariable(members, each)).find(Boolean) ?? []
  if (kind === 'etcd') return `etcd://${hosts}`
  if (kind === 'postgres') {
    const [, user] = find(/SUPERUSER_USERNAME$|^PGUSER_SUPERUSER$/, /^POSTGRES(QL)?_USER(NAME)?$/, /^PGUSER$/)
    const [password] = find(/SUPERUSER_PASSWORD$|^PGPASSWORD_SUPERUSER$/, /^POSTGRES(QL)?_PASSWORD$/)
    const [, database] = find(/^(POSTGRESQL_|PG)DATABASE$/)
    const login = password === undefined && /\btrust\b/.test(text) ? '' : `:\${${password ?? 'PGPASSWORD'}}`
    return `postgres://${user || 'postgres'}${login}@${hosts}/${database || 'postgres'}`
  }
  if (kind !== 'redis' || (sentinels.length === 0 && /\/(redis|valkey)-cluster|cluster-enabled yes/.test(text)))
    return null
  const [password = /requirepass[\s"',\\]+\$\{?(\w+)/.exec(JSON.stringify(files))?.[1]] =
    find(/^(REDIS|VALKEY)_PASSWORD$/)
  const login = password !== undefined || text.includes('requirepass') ? `:\${${password ?? 'REDIS_PASSWORD'}}@` : ''
  if (sentinels.length === 0) return `redis://${login}${hosts}`
  const master =
    findVariable(sentinels, /MASTER_(SET|NAME)$/)?.[1] ?? /sentinel monitor ([\w.-]+)/.exec(textOf(sentinels))?.[1]
  return `redis+sentinel://${login}${sentinels.map(addressOf).join(',')}/${master ?? 'mymaster'}`
}

function workloadLines(url: string | null, members: readonly Candidate[]): readonly string[] {
  if (url !== null)
    return [
      '# GUESS: the database, its user and its port. ${NAME} comes from your environment, .env or the services.',
      `workload: ${url}`,
    ]
  return [
    '# GUESS: there is no built-in driver for this system. Write a small program, or use HTTP templates for your app:',
    "# see docs/reference/drivers.md. This file's folder is mounted at /workload.",
    'workload:',
    `  service: ${members[0]?.source} # the command runs in this service's image; or use "image" or "build"`,
    `  command: [python3, /workload/driver.py, '{local:${namesOf(members).join(',')}}']`,
    '',
    "# GUESS: { http: ':PORT/PATH' }, { exec: [COMMAND] }, or none if every member accepts writes.",
    members.some(({ service, settings }) => `${service} ${settings.image}`.includes('mongo'))
      ? "primary: { exec: [mongosh, --quiet, --eval, 'quit(db.hello().isWritablePrimary ? 0 : 1)'] }"
      : 'primary: none',
  ]
}

function findWeaknesses(group: readonly Candidate[], regionCount: number): readonly string[] {
  const [first] = group
  const names = namesOf(group).join(', ')
  // The first region receives the largest part of each group.
  const largest = Math.ceil(group.length / regionCount)
  const warnings: string[] = []
  if (quorumKinds.some((kind) => kind === first?.kind) && 2 * largest >= group.length)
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
 * @param composePath the value of the `compose` key
 * @returns the text of the topology file, and warnings, which the text repeats as comments
 */
export function guessTopology(
  outline: Outline,
  composePath: string,
): { readonly text: string; readonly warnings: readonly string[] } {
  const all = listInstances(outline).map((instance): Candidate => {
    const settings = outline.services.get(instance.source) as ComposeService
    const kind = instance.role === 'job' ? 'job' : recognize(instance.source, settings)
    return { ...instance, settings, kind, text: configurationOf(outline, settings) }
  })
  const ofKind = (kind: ServiceKind): readonly Candidate[] => all.filter((each) => each.kind === kind)
  const owners = all
    .filter(({ kind, service, networkOwner }) => kind !== 'job' && service === networkOwner)
    .toSorted((left, right) => left.service.localeCompare(right.service, 'en', { numeric: true }))
  const groups = [
    ...Map.groupBy(
      owners,
      ({ kind, service }) => (kind !== 'tool' && kind) || service.replace(/[-_]?\d+$|[-_][a-z]$/, ''),
    ).values(),
  ]
  const largest = groups.toSorted((left, right) => right.length - left.length)[0] ?? []
  const members = databaseKinds.map(ofKind).find((group) => group.length > 1) ?? largest
  const regionCount = Math.min(regionNames.length, Math.max(2, largest.length))
  const isSpread = (group: readonly Candidate[]): boolean =>
    group.length > 1 || [...databaseKinds, ...quorumKinds].some((kind) => kind === group[0]?.kind)
  const withSidecars = (group: readonly Candidate[]): readonly Candidate[] =>
    all.filter(({ kind, networkOwner }) => kind !== 'job' && namesOf(group).includes(networkOwner))
  const regionLines = regionNames.slice(0, regionCount).map((region, index) => {
    const placed = groups.filter(isSpread).flatMap((group) => group.filter((_, at) => at % regionCount === index))
    return `  ${region}: ${list(namesOf(withSidecars(placed)))}`
  })
  const section = (comment: string, key: string, group: readonly Candidate[]): readonly string[] =>
    group.length === 0
      ? []
      : [`# GUESS: ${comment}`, `${key}: ${list(key === 'members' ? group.map(addressOf) : namesOf(group))}`]
  const warnings = [
    ...(largest.length < 2 ? ['no service has a second instance, so there is nothing to fail over to.'] : []),
    ...groups.flatMap((group) => findWeaknesses(group, regionCount)),
    ...findUnsafeSettings(outline, []),
  ]
  const sections = [
    [
      '# A firedrill topology. Check every GUESS; docs/reference/compose-stacks.md describes the keys.',
      stringify({ compose: composePath }, { lineWidth: 0 }).trim(),
    ],
    warnings.map((warning) => `# WARNING: ${warning}`),
    [
      '# GUESS: similar services are spread evenly over the regions. Use the names of your own regions.',
      'regions:',
      ...regionLines,
    ],
    section(
      'these have one instance each. No delay or fault affects them.',
      'outside',
      withSidecars(groups.filter((group) => !isSpread(group)).flat()),
    ),
    section('these run once and exit.', 'jobs', ofKind('job')),
    section('these store the data.', 'members', members),
    workloadLines(guessUrl(outline, members, ofKind('sentinel')), members),
    [
      '# By default the round trip between regions is 80 ms. For the published delays between cloud regions:',
      '# links: cloud',
      '',
      '# objectives: { rto: 60s, rpo: 0s }',
    ],
  ]
  return {
    text: sections
      .filter((lines) => lines.length > 0)
      .map((lines) => `${lines.join('\n')}\n`)
      .join('\n'),
    warnings,
  }
}
