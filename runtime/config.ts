// Reads and validates environment variables. No other module accesses the environment.
import { readFileSync } from 'node:fs'
import { z } from 'zod'
import { type DataSet, dataSetsOf } from '#protocol/data-set.ts'
import { type FailoverPolicy, failoverPolicy } from '#protocol/failover-policy.ts'
import { type AddressPlan, areasOf, electorateOf, layoutSchema, regionAt, standardLayout } from '#protocol/layout.ts'
import { encodedLinks } from '#protocol/links.ts'
import { worldName } from '#protocol/names.ts'
import { type Placement, encodedPlacement, replicasSchema, storesSchema } from '#protocol/placement.ts'
import type { Area, Region, Site } from '#protocol/sites.ts'
import { patternNames, defaultPattern } from '#protocol/patterns/patterns.ts'
import { type SteeringName, steeringNames } from '#protocol/steering.ts'
import { commitModes, fencePaths, additionalDataSets } from '#protocol/topology.ts'
import { diskBytes, dnsTtlS, maxLossMs } from '#protocol/values.ts'

const digits = z.string().regex(/^\d+$/, 'expected a whole number').transform(Number)

const listed = z.string().transform((text) => text.split(','))
/** `na:a,eu:b` */
const paired = listed.transform((pairs): unknown => Object.fromEntries(pairs.map((pair) => pair.split(':', 2))))

const environment = z.object({
  FIREDRILL_WORLD: worldName.default('default'),
  /** `a,b,c` */
  FIREDRILL_REGIONS: listed.pipe(layoutSchema.shape.regions).default([...standardLayout.regions]),
  /** `na:a,eu:b`: each client area with the region nearest to it. */
  FIREDRILL_AREAS: paired.pipe(layoutSchema.shape.areas).default(standardLayout.areas),
  /** Empty if there is no witness. */
  FIREDRILL_WITNESS: z
    .string()
    .default('')
    .transform((name): unknown => name || null)
    .pipe(layoutSchema.shape.witness),
  /** `a-b:35,a-c:75`: one-way delays in ms. Empty for the default delays. */
  FIREDRILL_LINKS: encodedLinks.default({}),
  FIREDRILL_HOME: z.string().optional(),
  /** `stock:b`: each additional data set with its home region. Empty: `orders` is the only one. */
  FIREDRILL_DATA_SETS: z
    .literal('')
    .transform((): unknown => ({}))
    .or(paired)
    .pipe(additionalDataSets)
    .default({}),
  /** `stock:b+c+d`: the regions of each data set that is not in all of them. */
  FIREDRILL_REPLICAS: encodedPlacement.pipe(replicasSchema).default({}),
  /** `redis:a+b`: the regions of each store that is not in all of them. */
  FIREDRILL_STORES: encodedPlacement.pipe(storesSchema).default({}),
  /** The image of a custom app; empty for the built-in order service. */
  FIREDRILL_APP: z
    .string()
    .default('')
    .transform((image) => image || null),
  FIREDRILL_COMMIT: z.enum(commitModes).default('quorum'),
  FIREDRILL_PATTERN: z.enum(patternNames).default(defaultPattern),
  FIREDRILL_BACKUPS: z.stringbool().default(false),
  FIREDRILL_ATTACHMENTS: z.stringbool().default(false),
  /** `nearest`; a list of regions is `[c,b]`. */
  FIREDRILL_FAILOVER_REGION: z
    .string()
    .default('most-wal')
    .transform((word): unknown => (word.startsWith('[') ? word.slice(1, -1).split(',') : word))
    .pipe(failoverPolicy),
  FIREDRILL_STEERING: z.enum(steeringNames).default('glb'),
  FIREDRILL_MAX_LOSS_MS: digits.pipe(maxLossMs).default(5000),
  FIREDRILL_ACCEPT_DATA_LOSS: z.stringbool().default(false),
  FIREDRILL_FENCE_PATH: z.enum(fencePaths).default('in-band'),
  FIREDRILL_STREAM_AHEAD: z.stringbool().default(true),
  FIREDRILL_DNS_TTL_S: digits.pipe(dnsTtlS).default(30),
  /** Size of each Postgres disk; 0 for no limit. */
  FIREDRILL_DISK_BYTES: digits.pipe(z.literal(0).or(diskBytes)).default(0),
  /** How long a failover waits for a standby to read a pushed timeline history file. Postgres otherwise fetches it itself. */
  FIREDRILL_TIMELINE_LOOK_MS: digits.default(150),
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

/** The configuration shared by all processes of a world. */
export type WorldConfig = AddressPlan &
  Readonly<{
    world: string
    home: Region
    /** The first one is at `home`. */
    dataSets: readonly DataSet[]
    /** The topology's `replicas` setting. */
    replicas: Placement
    app: string | null
    commit: z.infer<typeof environment>['FIREDRILL_COMMIT']
    pattern: z.infer<typeof environment>['FIREDRILL_PATTERN']
    backups: boolean
    attachments: boolean
    failoverRegion: FailoverPolicy
    steering: SteeringName
    maxLossMs: number
    acceptDataLoss: boolean
    fencePath: (typeof fencePaths)[number]
    streamAhead: boolean
    dnsTtlS: number
    diskBytes: number | null
    timelineWaitMs: number
    secretsFile: string
    /** The libfaketime variables, to pass to child processes that do not inherit the environment. */
    clock: Readonly<Record<string, string>>
    logLevel: string
  }>

export type SiteConfig<Own extends Site> = WorldConfig & Readonly<{ site: Own }>

/** @throws Error naming the first invalid variable */
function parse<Shape extends z.ZodType>(shape: Shape, source: Source): z.infer<Shape> {
  const parsed = shape.safeParse(source)
  if (parsed.success) return parsed.data
  const issue = parsed.error.issues[0]
  const name = String(issue?.path[0])
  throw new Error(`environment variable ${name}: ${issue?.message}, found ${JSON.stringify(source[name])}`)
}

/** @throws Error if the variable's value is not in `known` */
function siteIn<Known extends Site>(name: string, value: string, known: readonly Known[]): Known {
  const found = known.find((each) => each === value)
  if (found !== undefined) return found
  throw new Error(`environment variable ${name}: expected one of ${known.join(', ')}, found ${JSON.stringify(value)}`)
}

/** Loads the configuration of a process in a region. @throws Error if a variable is invalid */
export function loadRegionConfig(source: Source = process.env): SiteConfig<Region> {
  const config = loadWorldConfig(source)
  return Object.freeze({ ...config, site: siteIn('FIREDRILL_SITE', source['FIREDRILL_SITE'] ?? '', config.regions) })
}

/** Loads the configuration of a controller, whose site may be the witness. @throws Error if a variable is invalid */
export function loadElectorConfig(source: Source = process.env): SiteConfig<Region> {
  const config = loadWorldConfig(source)
  const site = siteIn('FIREDRILL_SITE', source['FIREDRILL_SITE'] ?? '', electorateOf(config))
  return Object.freeze({ ...config, site })
}

/** Loads the configuration of a process in a client area. @throws Error if a variable is invalid */
export function loadAreaConfig(source: Source = process.env): SiteConfig<Area> {
  const config = loadWorldConfig(source)
  return Object.freeze({ ...config, site: siteIn('FIREDRILL_SITE', source['FIREDRILL_SITE'] ?? '', areasOf(config)) })
}

/** @throws Error if a variable is invalid */
export function loadWorldConfig(source: Source = process.env): WorldConfig {
  const value = parse(environment, source)
  const regions = value.FIREDRILL_REGIONS
  const home = siteIn('FIREDRILL_HOME', value.FIREDRILL_HOME ?? regionAt(regions, 0), regions)
  const further = value.FIREDRILL_DATA_SETS
  const replicas = value.FIREDRILL_REPLICAS
  for (const [name, each] of Object.entries(further)) siteIn('FIREDRILL_DATA_SETS', each, replicas[name] ?? regions)
  return Object.freeze({
    regions,
    areas: value.FIREDRILL_AREAS,
    witness: value.FIREDRILL_WITNESS,
    links: value.FIREDRILL_LINKS,
    stores: value.FIREDRILL_STORES,
    replicas,
    world: value.FIREDRILL_WORLD,
    home,
    dataSets: Object.freeze(dataSetsOf({ regions, home, 'more-data-sets': further, replicas })),
    app: value.FIREDRILL_APP,
    commit: value.FIREDRILL_COMMIT,
    pattern: value.FIREDRILL_PATTERN,
    backups: value.FIREDRILL_BACKUPS,
    attachments: value.FIREDRILL_ATTACHMENTS,
    failoverRegion: value.FIREDRILL_FAILOVER_REGION,
    steering: value.FIREDRILL_STEERING,
    maxLossMs: value.FIREDRILL_MAX_LOSS_MS,
    acceptDataLoss: value.FIREDRILL_ACCEPT_DATA_LOSS,
    fencePath: value.FIREDRILL_FENCE_PATH,
    streamAhead: value.FIREDRILL_STREAM_AHEAD,
    dnsTtlS: value.FIREDRILL_DNS_TTL_S,
    diskBytes: value.FIREDRILL_DISK_BYTES === 0 ? null : value.FIREDRILL_DISK_BYTES,
    timelineWaitMs: value.FIREDRILL_TIMELINE_LOOK_MS,
    nets: Object.freeze(value.FIREDRILL_NETS.split(',')),
    secretsFile: value.FIREDRILL_SECRETS,
    clock: Object.freeze(
      Object.fromEntries(clockVariables.flatMap((name) => (source[name] === undefined ? [] : [[name, source[name]]]))),
    ),
    logLevel: value.FIREDRILL_LOG_LEVEL,
  })
}

const secretsShape = z.object({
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
export async function loadSecrets(config: WorldConfig): Promise<Secrets> {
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
  /** The OTLP/HTTP endpoint for drill traces. If unset, no traces are sent. */
  OTEL_EXPORTER_OTLP_ENDPOINT: z.url('expected an address such as http://localhost:4318').optional(),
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
  otlpEndpoint: string | null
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
    otlpEndpoint: value.OTEL_EXPORTER_OTLP_ENDPOINT ?? null,
    environment: Object.freeze({ ...source }),
  })
}
