// A topology as the variables of docker-compose.yml, and back from what a running container was given.
import { stringify } from 'yaml'
import { type Placement, placementWord } from '#protocol/placement.ts'
import type { DataSet } from '#protocol/data-set.ts'
import { type Layout, regionAt, sitesOf } from '#protocol/layout.ts'
import { linksText, linksWord } from '#protocol/links.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { loadWorldConfig } from '#runtime/config.ts'
import { designedRole } from './failover-roles.ts'
import { topologyDifferences, valueWord } from './topology-difference.ts'

/** What every container is told of a topology. */
export function settingVariables(topology: Topology): Readonly<Record<string, string>> {
  const policy = topology['failover-region']
  return {
    FIREDRILL_REGIONS: valueWord(topology.regions),
    FIREDRILL_AREAS: valueWord(topology.areas),
    FIREDRILL_WITNESS: topology.witness ?? '',
    FIREDRILL_LINKS: linksWord(topology.links),
    FIREDRILL_HOME: topology.home,
    FIREDRILL_DATA_SETS: valueWord(topology['more-data-sets']),
    FIREDRILL_REPLICAS: placementWord(topology.replicas),
    FIREDRILL_STORES: placementWord(topology.stores),
    FIREDRILL_APP: topology.app ?? '',
    FIREDRILL_COMMIT: topology.commit,
    FIREDRILL_PATTERN: topology.pattern,
    FIREDRILL_BACKUPS: String(topology.backups),
    FIREDRILL_ATTACHMENTS: String(topology.attachments),
    FIREDRILL_FAILOVER_REGION: typeof policy === 'string' ? policy : `[${valueWord(policy)}]`,
    FIREDRILL_STEERING: topology.steering,
    FIREDRILL_MAX_LOSS_MS: String(topology['max-loss']),
    FIREDRILL_ACCEPT_DATA_LOSS: String(topology['accept-data-loss']),
    FIREDRILL_FENCE_PATH: topology['fence-path'],
    FIREDRILL_STREAM_AHEAD: String(topology['stream-ahead']),
    FIREDRILL_DNS_TTL_S: String(topology['dns-ttl'] / 1000),
    FIREDRILL_DISK_BYTES: String(topology.disk ?? 0),
  }
}

/** The gateway has the /24 after those of the sites: a world's /21 has eight. Docker's own pool of networks may be used up. */
function afterSites(prefixes: readonly string[]): string {
  const [first, second, third] = (prefixes.at(-1) ?? '').split('.').map(Number)
  return `${first}.${second}.${(third ?? 0) + 1}`
}

/** All variables of docker-compose.yml for one world. `prefixes` in the order of `sitesOf`. */
export function worldVariables(options: {
  readonly world: string
  /** Drawn for this world alone: an earlier one of its name has another. */
  readonly made: string
  readonly topology: Topology
  readonly prefixes: readonly string[]
  readonly tag: string
  readonly port: number | null
  /** The address of Docker's machine on which the WAN's port is published. */
  readonly publishOn: string
}): Readonly<Record<string, string>> {
  const { topology } = options
  return {
    FIREDRILL_WORLD: options.world,
    FIREDRILL_MADE: options.made,
    FIREDRILL_TAG: options.tag,
    FIREDRILL_PUBLISH: options.publishOn,
    FIREDRILL_PORT: options.port === null ? '' : String(options.port),
    ...Object.fromEntries(
      sitesOf(topology).map((site, index) => [`FIREDRILL_NET_${site.toUpperCase()}`, options.prefixes[index] ?? '']),
    ),
    FIREDRILL_NET_OOB: afterSites(options.prefixes),
    ...Object.fromEntries(
      topology.regions.map((each) => [`FIREDRILL_ROLE_${each.toUpperCase()}`, designedRole(each, topology.home)]),
    ),
    ...settingVariables(topology),
  }
}

/** @param variables a container's environment, `NAME=value` each */
export function variablesOf(variables: readonly string[]): Readonly<Partial<Record<string, string>>> {
  return Object.fromEntries(
    variables.map((each) => [each.slice(0, each.indexOf('=')), each.slice(each.indexOf('=') + 1)]),
  )
}

const furtherOf = (dataSets: readonly DataSet[]): Topology['more-data-sets'] =>
  Object.fromEntries(dataSets.slice(1).map(({ name, home }) => [name, home]))

/** The links of a world as a topology states them; nothing where all are as usual. */
export function statedLinks({ links }: Layout): { readonly links?: Readonly<Record<string, string>> } {
  return linksWord(links) === '' ? {} : { links: linksText(links) }
}

/** The same of its replicas or its stores. */
export function statedPlacement<Key extends 'replicas' | 'stores'>(
  key: Key,
  world: Partial<Record<Key, Placement | undefined>>,
): Readonly<Record<string, Placement | undefined>> {
  return placementWord(world[key]) === '' ? {} : { [key]: world[key] }
}

/** @param variables as `variablesOf` takes them */
export function topologyOf(variables: readonly string[]): Topology {
  const config = loadWorldConfig(variablesOf(variables))
  return topologyShape.parse({
    regions: config.regions,
    areas: config.areas,
    witness: config.witness,
    ...statedLinks(config),
    pattern: config.pattern,
    backups: config.backups,
    attachments: config.attachments,
    'failover-region': config.failoverRegion,
    steering: config.steering,
    commit: config.commit,
    home: config.home,
    'more-data-sets': furtherOf(config.dataSets),
    ...statedPlacement('replicas', config),
    ...statedPlacement('stores', config),
    app: config.app,
    'max-loss': `${config.maxLossMs}ms`,
    'accept-data-loss': config.acceptDataLoss,
    'fence-path': config.fencePath,
    'stream-ahead': config.streamAhead,
    'dns-ttl': `${config.dnsTtlS}s`,
    disk: config.diskBytes === null ? null : `${config.diskBytes / 1024}KiB`,
  })
}

/** As `topologyOf`; null: the variables are not those of this version. */
export function readTopology(variables: readonly string[]): Topology | null {
  try {
    return topologyOf(variables)
  } catch {
    return null
  }
}

/** The command that recreates a world. @param topology what it is to have; null: the usual one */
export function recreateCommand(world: string, topology: Topology | null): string {
  return `./firedrill up --recreate --world ${world}${topology === null ? '' : topologyOptions(topology)}`
}

/** As options of `up`, each after a blank; none for the usual topology. */
export function topologyOptions(topology: Topology): string {
  // As a shell takes it for one word.
  return settingsOf(topology)
    .map((each) => ` --set ${/[[{ "]/.test(each) ? `'${each}'` : each}`)
    .join('')
}

/** The sites of a world and its pattern as settings of a runbook, each `topology.name=value`; none for the usual ones. */
export function siteSettings(topology: Topology): readonly string[] {
  return settingsOf(topology)
    .filter((each) =>
      /^(pattern|backups|attachments|regions|areas|witness|links|more-data-sets|replicas|stores)=/.test(each),
    )
    .map((each) => `topology.${each}`)
}

/** In quotes where YAML would not take it for text, such as a region called `null`. */
const inYaml = (text: string): string => stringify(text).trimEnd()

/** `name=value` of all that is not as usual. */
function settingsOf(topology: Topology): readonly string[] {
  const textOf = (name: keyof Topology, word: string): string => {
    const value = topology[name]
    if (Array.isArray(value)) return `[${value.map(inYaml).join(', ')}]`
    if (name === 'areas' || name === 'more-data-sets' || name === 'links')
      return `{ ${Object.entries(name === 'links' ? linksText(topology.links) : topology[name])
        .map((pair) => pair.map(inYaml).join(': '))
        .join(', ')} }`
    if (name === 'replicas' || name === 'stores')
      return stringify(topology[name], { collectionStyle: 'flow', lineWidth: 0 }).trimEnd()
    if (name === 'disk') return `${Number(topology.disk) / 1024}KiB`
    if (typeof topology[name] === 'string') return inYaml(word)
    return typeof topology[name] === 'number' ? `${word}ms` : word
  }
  // Home is the first region where nobody says otherwise.
  const usual = { ...topologyShape.parse({}), home: regionAt(topology.regions, 0) }
  return topologyDifferences(topology, usual).map(({ name, wanted }) => `${name}=${textOf(name, wanted)}`)
}
