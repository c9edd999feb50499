// Reads and validates environment variables. No other module accesses the environment.
import { readFileSync } from 'node:fs'
import { z } from 'zod'
import { type ClientSettings, clientSettings } from '#protocol/driver.ts'
import { type TransitNetwork, transitNetwork } from '#protocol/hosts.ts'
import { areasOf, electorateOf, sitesOf } from '#protocol/layout.ts'
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'
import { worldName } from '#protocol/names.ts'
import { type DataSet, dataSetsOf } from '#services/shared/reference/data-set.ts'
import type { ReferenceLayout } from '#services/shared/reference/hosts.ts'
import { isReference, type ReferenceTopology, referenceTopology } from '#services/shared/reference/topology.ts'
import { type SharedNetwork, sharedNetwork } from '#protocol/shared-network.ts'
import { type AddressPlan, hostTable, type SiteNetworks } from '#protocol/site-networks.ts'
import type { Area, Region, Site } from '#protocol/sites.ts'
import { type Origins, origins } from '#protocol/steering/agent.ts'
import { cacheLifetimeMs, steeringOf, type SteeringSettings } from '#protocol/steering/settings.ts'
import { storedTopology, type Topology } from '#protocol/topology.ts'

export const jsonText = z.string().transform((text, context): unknown => {
  try {
    return JSON.parse(text)
  } catch {
    context.addIssue('expected JSON')
    return z.NEVER
  }
})

const environment = z.object({
  FIREDRILL_WORLD: worldName.default('default'),
  FIREDRILL_TOPOLOGY: jsonText.pipe(storedTopology).default(() => referenceTopology.parse({})),
  FIREDRILL_SHARED_NETWORK: jsonText.pipe(sharedNetwork).optional(),
  FIREDRILL_TRANSIT: jsonText.pipe(transitNetwork).optional(),
  FIREDRILL_HOSTS: jsonText.pipe(hostTable).default({}),
  FIREDRILL_ORIGINS: jsonText.pipe(origins).optional(),
  FIREDRILL_CLIENT: jsonText.pipe(clientSettings).optional(),
  /** How long a failover waits for a standby to read a pushed timeline history file. Postgres otherwise fetches it itself. */
  FIREDRILL_TIMELINE_LOOK_MS: z.string().regex(/^\d+$/, 'expected a whole number').transform(Number).default(150),
  /** The world's address prefixes by site, `198.18.0,198.18.1,…`: the regions', then the areas'. */
  FIREDRILL_NETS: z.string().default('198.18.0,198.18.1,198.18.2,198.18.3,198.18.4,198.18.5'),
  FIREDRILL_SECRETS: z.string().default('/run/firedrill/secrets.json'),
  FIREDRILL_LOG_LEVEL: z.enum(['trace', 'debug', 'info', 'warn', 'error']).default('info'),
})

/** The libfaketime settings that allow a process's wall clock to be skewed; see docker-compose.yml. */
const clockVariables = [
  'LD_PRELOAD',
  'FAKETIME_TIMESTAMP_FILE',
  'FAKETIME_CACHE_DURATION',
  'FAKETIME_DONT_FAKE_MONOTONIC',
  'FAKETIME_DISABLE_SHM',
  'NO_FAKE_STAT',
] as const

type Source = Readonly<Record<string, string | undefined>>

/** The configuration of a container that every stack has. */
export type TestbedConfig = Readonly<{
  world: string
  topology: Topology
  /** The WAN's address table; null if each site has its own network. */
  sharedNetwork: SharedNetwork | null
  /** Applies if `sharedNetwork` is null. Only the WAN is given the hosts. */
  siteNetworks: SiteNetworks
  /** Only for the WAN and the uplinks of a world with remote hosts. */
  transit: TransitNetwork | null
  secretsFile: string
  logLevel: string
}>

/** The configuration shared by all processes of the reference stack. */
export type WorldConfig = AddressPlan &
  ReferenceLayout &
  Pick<TestbedConfig, 'world' | 'secretsFile' | 'logLevel'> &
  Pick<ReferenceTopology, 'home' | 'replicas' | 'app' | 'commit' | 'pattern' | 'backups' | 'attachments'> &
  Readonly<{
    /** The first one is at `home`. */
    dataSets: readonly DataSet[]
    failoverRegion: ReferenceTopology['failover-region']
    maxLossMs: number
    acceptDataLoss: boolean
    fencePath: ReferenceTopology['fence-path']
    streamAhead: boolean
    cacheLifetimeMs: number
    diskBytes: number | null
    timelineWaitMs: number
    /** The libfaketime variables, to pass to child processes that do not inherit the environment. */
    clock: Readonly<Record<string, string>>
  }>

export type SiteConfig<Own extends Site> = WorldConfig & Readonly<{ site: Own }>

/** @throws Error naming the first invalid variable */
function parse<Shape extends z.ZodType>(shape: Shape, source: Source): z.infer<Shape> {
  const parsed = shape.safeParse(source)
  if (parsed.success) return parsed.data
  const issue = parsed.error.issues[0]
  const name = String(issue?.path[0])
  // The client's settings contain passwords.
  const found = name === 'FIREDRILL_CLIENT' ? '' : `, found ${JSON.stringify(source[name])}`
  throw new Error(`environment variable ${issue?.path.join('.')}: ${issue?.message}${found}`)
}

function ownSite<Known extends Site>(source: Source, known: readonly Known[]): Known {
  const value = source['FIREDRILL_SITE'] ?? ''
  const found = known.find((each) => each === value)
  if (found !== undefined) return found
  throw new Error(`environment variable FIREDRILL_SITE: expected one of ${known.join(', ')}, found "${value}"`)
}

/** @throws Error if a variable is invalid */
export function loadTestbedConfig(source: Source = process.env): TestbedConfig {
  const value = parse(environment, source)
  return Object.freeze({
    world: value.FIREDRILL_WORLD,
    topology: value.FIREDRILL_TOPOLOGY,
    sharedNetwork: value.FIREDRILL_SHARED_NETWORK ?? null,
    siteNetworks: {
      ...value.FIREDRILL_TOPOLOGY,
      nets: value.FIREDRILL_NETS.split(','),
      hostTable: value.FIREDRILL_HOSTS,
    },
    transit: value.FIREDRILL_TRANSIT ?? null,
    secretsFile: value.FIREDRILL_SECRETS,
    logLevel: value.FIREDRILL_LOG_LEVEL,
  })
}

/** Loads the configuration of a load client. `client` is null in the reference stack. @throws Error if a variable is invalid */
export function loadClientConfig(
  source: Source = process.env,
): TestbedConfig & Readonly<{ site: Area; client: ClientSettings | null }> {
  const config = loadTestbedConfig(source)
  const client = parse(environment, source).FIREDRILL_CLIENT ?? null
  return Object.freeze({ ...config, site: ownSite(source, areasOf(config.topology)), client })
}

export type SteeringConfig = Pick<TestbedConfig, 'topology' | 'secretsFile' | 'logLevel'> &
  Readonly<{
    site: Site
    settings: SteeringSettings
    origins: Origins
    /** Null if the sites share networks, so that a host has the same address everywhere. */
    addressPlan: AddressPlan | null
  }>

/** Returns null in a container that takes no part in steering. @throws Error if a variable is invalid */
export function loadSteeringConfig(source: Source = process.env): SteeringConfig | null {
  const { siteNetworks, ...config } = loadTestbedConfig(source)
  const [settings, stated] = [steeringOf(config.topology), parse(environment, source).FIREDRILL_ORIGINS]
  if (settings === null || stated === undefined) return null
  const addressPlan = 'FIREDRILL_NETS' in source ? siteNetworks : null
  return { ...config, site: ownSite(source, sitesOf(config.topology)), settings, origins: stated, addressPlan }
}

/** Loads the configuration of a process in a region of the multi-writer stack. @throws Error if a variable is invalid */
export function loadMultiWriterConfig(): TestbedConfig & Readonly<{ topology: MultiWriterTopology; site: Region }> {
  const { topology, ...config } = loadTestbedConfig()
  return { ...config, topology: topology as MultiWriterTopology, site: ownSite(process.env, topology.regions) }
}

/** Loads the configuration of a process in a region. @throws Error if a variable is invalid */
export function loadRegionConfig(source: Source = process.env): SiteConfig<Region> {
  const config = loadWorldConfig(source)
  return Object.freeze({ ...config, site: ownSite(source, config.regions) })
}

/** Loads the configuration of a controller, whose site may be the witness. @throws Error if a variable is invalid */
export function loadElectorConfig(source: Source = process.env): SiteConfig<Region> {
  const config = loadWorldConfig(source)
  return Object.freeze({ ...config, site: ownSite(source, electorateOf(config)) })
}

/** @throws Error if a variable is invalid, or if the world runs another stack */
export function loadWorldConfig(source: Source = process.env): WorldConfig {
  const value = parse(environment, source)
  const topology: Topology = value.FIREDRILL_TOPOLOGY
  if (!isReference(topology))
    throw new Error(`environment variable FIREDRILL_TOPOLOGY: expected the reference stack, found ${topology.stack}`)
  return Object.freeze({
    ...topology,
    world: value.FIREDRILL_WORLD,
    dataSets: Object.freeze(dataSetsOf(topology)),
    failoverRegion: topology['failover-region'],
    maxLossMs: topology['max-loss'],
    acceptDataLoss: topology['accept-data-loss'],
    fencePath: topology['fence-path'],
    streamAhead: topology['stream-ahead'],
    cacheLifetimeMs: cacheLifetimeMs(topology),
    diskBytes: topology.disk,
    timelineWaitMs: value.FIREDRILL_TIMELINE_LOOK_MS,
    nets: Object.freeze(value.FIREDRILL_NETS.split(',')),
    secretsFile: value.FIREDRILL_SECRETS,
    clock: Object.freeze(
      Object.fromEntries(clockVariables.flatMap((name) => (source[name] === undefined ? [] : [[name, source[name]]]))),
    ),
    logLevel: value.FIREDRILL_LOG_LEVEL,
  })
}

export const secretsShape = z.object({
  /** Bearer token of every control listener, and key of the heartbeats' MAC. */
  control: z.string().min(16),
  /** Bearer token of the fence device. */
  fence: z.string().min(16),
  /** Bearer token of the provisioner. */
  provisioner: z.string().min(16),
  /** Password of Postgres role `firedrill` (the app) and `agent` (superuser, replication). */
  postgres: z.string().min(16),
})
export type Secrets = z.infer<typeof secretsShape>

/** Reads the secrets that the WAN generates at its first start. Waits for the file, since containers start in any order. */
export async function loadSecrets(config: Pick<TestbedConfig, 'secretsFile'>): Promise<Secrets> {
  for (;;) {
    try {
      return secretsShape.parse(JSON.parse(readFileSync(config.secretsFile, 'utf8')))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  }
}

const oneLine = z.string().regex(/^\P{Cc}+$/u, 'expected text without control characters')

const hostEnvironment = z.object({
  DOCKER_HOST: oneLine.optional(),
  DOCKER_CONTEXT: oneLine.optional(),
  DOCKER_CONFIG: oneLine.optional(),
  DOCKER_CERT_PATH: oneLine.optional(),
  /** Any value enables TLS. Certificates default to those in Docker's configuration folder. */
  DOCKER_TLS_VERIFY: z.string().optional(),
  /** Overrides the base image of all containers. */
  FIREDRILL_BASE: oneLine.optional(),
  /** The address range from which world networks are allocated. */
  FIREDRILL_NETWORK_BASE: z
    .cidrv4('expected a network such as 198.18.0.0/15')
    .refine((network) => Number(network.split('/')[1]) <= 21, 'expected a /21 or larger (each world uses a /21)')
    .default('198.18.0.0/15'),
  /** The host on which published container ports are reachable, if it differs from the Docker host. */
  FIREDRILL_HOST: z
    .string()
    .regex(/^[\w.:-]+$/, 'expected a host name or address')
    .optional(),
  /** The published port of the gateway. By default Docker chooses one. */
  FIREDRILL_PORT: z.coerce
    .number('expected a port')
    .refine((port) => Number.isInteger(port) && port >= 1 && port <= 65_535, 'expected a port from 1 to 65535')
    .optional(),
  /** Root of the Maven repository that Kafka's jars come from. */
  FIREDRILL_MAVEN: z.url('expected an address such as https://repo.example/maven2').optional(),
})

/** The CLI's configuration. `environment` contains all variables, for child processes. */
export type HostConfig = Readonly<{
  dockerHost: string | null
  dockerContext: string | null
  dockerConfigFolder: string | null
  dockerCertificates: string | null
  dockerVerifiesTls: boolean
  base: string | null
  networkBase: string
  host: string | null
  port: number | null
  maven: string | null
  environment: Readonly<Record<string, string | undefined>>
}>

/** @throws Error if a variable is invalid */
export function loadHostConfig(source: Readonly<Record<string, string | undefined>> = process.env): HostConfig {
  const present = Object.fromEntries(Object.entries(source).filter(([, value]) => value !== ''))
  const value = parse(hostEnvironment, present)
  return Object.freeze({
    dockerHost: value.DOCKER_HOST ?? null,
    dockerContext: value.DOCKER_CONTEXT ?? null,
    dockerConfigFolder: value.DOCKER_CONFIG ?? null,
    dockerCertificates: value.DOCKER_CERT_PATH ?? null,
    dockerVerifiesTls: value.DOCKER_TLS_VERIFY !== undefined,
    base: value.FIREDRILL_BASE ?? null,
    networkBase: value.FIREDRILL_NETWORK_BASE,
    host: value.FIREDRILL_HOST ?? null,
    port: value.FIREDRILL_PORT ?? null,
    maven: value.FIREDRILL_MAVEN ?? null,
    environment: Object.freeze({ ...source }),
  })
}
