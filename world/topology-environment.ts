// Converts a topology to compose variables, and a container's environment back to a topology.
import { stringify } from 'yaml'
import { type Placement, encodePlacement } from '#protocol/placement.ts'
import type { DataSet } from '#protocol/data-set.ts'
import { type Layout, regionAt, sitesOf } from '#protocol/layout.ts'
import { linksText, encodeLinks } from '#protocol/links.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { loadWorldConfig } from '#runtime/config.ts'
import { configuredRole } from './failover-roles.ts'
import { topologyDifferences, formatSettingValue } from './topology-difference.ts'

/** The environment variables that describe the topology to every container. */
export function settingVariables(topology: Topology): Readonly<Record<string, string>> {
  const policy = topology['failover-region']
  return {
    FIREDRILL_REGIONS: formatSettingValue(topology.regions),
    FIREDRILL_AREAS: formatSettingValue(topology.areas),
    FIREDRILL_WITNESS: topology.witness ?? '',
    FIREDRILL_LINKS: encodeLinks(topology.links),
    FIREDRILL_HOME: topology.home,
    FIREDRILL_DATA_SETS: formatSettingValue(topology['more-data-sets']),
    FIREDRILL_REPLICAS: encodePlacement(topology.replicas),
    FIREDRILL_STORES: encodePlacement(topology.stores),
    FIREDRILL_APP: topology.app ?? '',
    FIREDRILL_COMMIT: topology.commit,
    FIREDRILL_PATTERN: topology.pattern,
    FIREDRILL_BACKUPS: String(topology.backups),
    FIREDRILL_ATTACHMENTS: String(topology.attachments),
    FIREDRILL_FAILOVER_REGION: typeof policy === 'string' ? policy : `[${formatSettingValue(policy)}]`,
    FIREDRILL_STEERING: topology.steering,
    FIREDRILL_MAX_LOSS_MS: String(topology['max-loss']),
    FIREDRILL_ACCEPT_DATA_LOSS: String(topology['accept-data-loss']),
    FIREDRILL_FENCE_PATH: topology['fence-path'],
    FIREDRILL_STREAM_AHEAD: String(topology['stream-ahead']),
    FIREDRILL_DNS_TTL_S: String(topology['dns-ttl'] / 1000),
    FIREDRILL_DISK_BYTES: String(topology.disk ?? 0),
  }
}

/** The gateway uses the /24 after the last site's, because Docker's own address pool may be exhausted. */
function afterSites(prefixes: readonly string[]): string {
  const [first, second, third] = (prefixes.at(-1) ?? '').split('.').map(Number)
  return `${first}.${second}.${(third ?? 0) + 1}`
}

/** All variables of docker-compose.yml for one world. `prefixes` in the order of `sitesOf`. */
export function worldVariables(options: {
  readonly world: string
  /** Random ID that distinguishes this world from earlier ones with the same name. */
  readonly made: string
  readonly topology: Topology
  readonly prefixes: readonly string[]
  readonly tag: string
  readonly port: number | null
  /** Address on the Docker host to which the WAN's port is bound. */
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
      topology.regions.map((each) => [`FIREDRILL_ROLE_${each.toUpperCase()}`, configuredRole(each, topology.home)]),
    ),
    ...settingVariables(topology),
  }
}

/** @param variables a container's environment, `NAME=value` each */
export function parseVariables(variables: readonly string[]): Readonly<Partial<Record<string, string>>> {
  return Object.fromEntries(
    variables.map((each) => [each.slice(0, each.indexOf('=')), each.slice(each.indexOf('=') + 1)]),
  )
}

const furtherOf = (dataSets: readonly DataSet[]): Topology['more-data-sets'] =>
  Object.fromEntries(dataSets.slice(1).map(({ name, home }) => [name, home]))

/** Returns the `links` setting in topology syntax, or `{}` if all links have their defaults. */
export function explicitLinks({ links }: Layout): { readonly links?: Readonly<Record<string, string>> } {
  return encodeLinks(links) === '' ? {} : { links: linksText(links) }
}

/** Returns the `replicas` or `stores` setting, or `{}` if it has its default. */
export function explicitPlacement<Key extends 'replicas' | 'stores'>(
  key: Key,
  world: Partial<Record<Key, Placement | undefined>>,
): Readonly<Record<string, Placement | undefined>> {
  return encodePlacement(world[key]) === '' ? {} : { [key]: world[key] }
}

/** @param variables a container's environment as `NAME=value` entries */
export function topologyOf(variables: readonly string[]): Topology {
  const config = loadWorldConfig(parseVariables(variables))
  return topologyShape.parse({
    regions: config.regions,
    areas: config.areas,
    witness: config.witness,
    ...explicitLinks(config),
    pattern: config.pattern,
    backups: config.backups,
    attachments: config.attachments,
    'failover-region': config.failoverRegion,
    steering: config.steering,
    commit: config.commit,
    home: config.home,
    'more-data-sets': furtherOf(config.dataSets),
    ...explicitPlacement('replicas', config),
    ...explicitPlacement('stores', config),
    app: config.app,
    'max-loss': `${config.maxLossMs}ms`,
    'accept-data-loss': config.acceptDataLoss,
    'fence-path': config.fencePath,
    'stream-ahead': config.streamAhead,
    'dns-ttl': `${config.dnsTtlS}s`,
    disk: config.diskBytes === null ? null : `${config.diskBytes / 1024}KiB`,
  })
}

/** Like `topologyOf`, but returns null if the variables are invalid. */
export function readTopology(variables: readonly string[]): Topology | null {
  try {
    return topologyOf(variables)
  } catch {
    return null
  }
}

/** Returns the command line that recreates a world. @param topology null for the default topology */
export function recreateCommand(world: string, topology: Topology | null): string {
  return `./firedrill up --recreate --world ${world}${topology === null ? '' : topologyOptions(topology)}`
}

/** Formats non-default settings as `--set` options for `up`, each with a leading space. */
export function topologyOptions(topology: Topology): string {
  // Quote values that a shell would split or expand.
  return settingsOf(topology)
    .map((each) => ` --set ${/[[{ "]/.test(each) ? `'${each}'` : each}`)
    .join('')
}

/** Returns the non-default site, store and pattern settings as runbook overrides: `topology.name=value`. */
export function siteSettings(topology: Topology): readonly string[] {
  return settingsOf(topology)
    .filter((each) =>
      /^(pattern|backups|attachments|regions|areas|witness|links|more-data-sets|replicas|stores)=/.test(each),
    )
    .map((each) => `topology.${each}`)
}

/** Quotes text that YAML would not parse as a string, such as a region named `null`. */
const inYaml = (text: string): string => stringify(text).trimEnd()

/** Returns `name=value` for each non-default setting. */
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
  // The home region defaults to the first region.
  const defaults = { ...topologyShape.parse({}), home: regionAt(topology.regions, 0) }
  return topologyDifferences(topology, defaults).map(({ name, wanted }) => `${name}=${textOf(name, wanted)}`)
}
