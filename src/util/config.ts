// Reads and validates environment variables. No other module accesses the environment.
import { readFileSync } from 'node:fs'
import { z } from 'zod'
import { type ClientSettings, clientSettings } from '#schema/load/driver.ts'
import { type TransitNetwork, transitNetwork } from '#schema/topology/hosts.ts'
import { areasOf, sitesOf } from '#schema/topology/layout.ts'
import { worldName } from '#schema/names.ts'
import { type SharedNetwork, sharedNetwork } from '#schema/world/shared-network.ts'
import type { AddressPlan } from '#schema/world/site-networks.ts'
import type { Area, Site } from '#schema/topology/sites.ts'
import { type Origins, origins } from '#schema/steering/agent.ts'
import { steeringOf, type SteeringSettings } from '#schema/steering/settings.ts'
import { storedTopology, type Topology } from '#schema/topology/topology.ts'
import { pause } from './wait.ts'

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
  FIREDRILL_TOPOLOGY: jsonText.pipe(storedTopology),
  FIREDRILL_SHARED_NETWORK: jsonText.pipe(sharedNetwork).optional(),
  FIREDRILL_TRANSIT: jsonText.pipe(transitNetwork).optional(),
  FIREDRILL_ADDRESSING: z.string().optional(),
  FIREDRILL_ORIGINS: jsonText.pipe(origins).optional(),
  FIREDRILL_CLIENT: jsonText.pipe(clientSettings).optional(),
  /** The world's address prefixes by site, `198.18.0,198.18.1,…`: the regions', then the areas'. */
  FIREDRILL_NETS: z.string().default('198.18.0,198.18.1,198.18.2,198.18.3,198.18.4,198.18.5'),
  FIREDRILL_MODULE: z.string().optional(),
  FIREDRILL_SECRETS: z.string().default('/run/firedrill/secrets.json'),
  FIREDRILL_LOG_LEVEL: z.enum(['trace', 'debug', 'info', 'warn', 'error']).default('info'),
})

export type Variables = Readonly<Record<string, string | undefined>>

/** The configuration of a container that every stack has. */
export type TestbedConfig = Readonly<{
  world: string
  topology: Topology
  /** The WAN's address table; null if each site has its own network. */
  sharedNetwork: SharedNetwork | null
  /** Applies if `sharedNetwork` is null. */
  addressPlan: AddressPlan
  /** For the WAN and the uplinks: the path of the stack's alternative to `sharedNetwork`. */
  addressingModule: string | null
  /** Only for the WAN and the uplinks of a world with remote hosts. */
  transit: TransitNetwork | null
  /** For the WAN and the load clients: the path of the stack's own code. */
  module: string | null
  secretsFile: string
  logLevel: string
}>

/** @throws Error naming the first invalid variable */
export function readVariables<Shape extends z.ZodType>(shape: Shape, source: Variables = process.env): z.infer<Shape> {
  const parsed = shape.safeParse(source)
  if (parsed.success) return parsed.data
  const issue = parsed.error.issues[0]
  const name = String(issue?.path[0])
  // The value of FIREDRILL_CLIENT is not quoted in the error, because it contains passwords.
  const found = name === 'FIREDRILL_CLIENT' ? '' : `, found ${JSON.stringify(source[name])}`
  throw new Error(`environment variable ${issue?.path.join('.')}: ${issue?.message}${found}`)
}

/** @throws Error if the process is not in one of these sites */
export function ownSite<Known extends Site>(known: readonly Known[], source: Variables = process.env): Known {
  const value = source['FIREDRILL_SITE'] ?? ''
  const found = known.find((site) => site === value)
  if (found !== undefined) return found
  throw new Error(`environment variable FIREDRILL_SITE: expected one of ${known.join(', ')}, found "${value}"`)
}

/** @throws Error if a variable is invalid */
export function loadTestbedConfig(source: Variables = process.env): TestbedConfig {
  const value = readVariables(environment, source)
  return Object.freeze({
    world: value.FIREDRILL_WORLD,
    topology: value.FIREDRILL_TOPOLOGY,
    sharedNetwork: value.FIREDRILL_SHARED_NETWORK ?? null,
    addressPlan: { ...value.FIREDRILL_TOPOLOGY, nets: value.FIREDRILL_NETS.split(',') },
    addressingModule: value.FIREDRILL_ADDRESSING ?? null,
    transit: value.FIREDRILL_TRANSIT ?? null,
    module: value.FIREDRILL_MODULE ?? null,
    secretsFile: value.FIREDRILL_SECRETS,
    logLevel: value.FIREDRILL_LOG_LEVEL,
  })
}

/** Loads the configuration of a load client. `client` is null if the stack names a module. @throws Error if a variable is invalid */
export function loadClientConfig(
  source: Variables = process.env,
): TestbedConfig & Readonly<{ site: Area; client: ClientSettings | null }> {
  const config = loadTestbedConfig(source)
  const client = readVariables(environment, source).FIREDRILL_CLIENT ?? null
  return Object.freeze({ ...config, site: ownSite(areasOf(config.topology), source), client })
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
export function loadSteeringConfig(source: Variables = process.env): SteeringConfig | null {
  const config = loadTestbedConfig(source)
  const [settings, stated] = [steeringOf(config.topology), readVariables(environment, source).FIREDRILL_ORIGINS]
  if (settings === null || stated === undefined) return null
  const addressPlan = 'FIREDRILL_NETS' in source ? config.addressPlan : null
  return { ...config, site: ownSite(sitesOf(config.topology), source), settings, origins: stated, addressPlan }
}

/** The stack's WAN module may add secrets. */
export const secretsShape = z.looseObject({
  /** Bearer token of every control listener, and key of signed datagrams. */
  control: z.string().min(16),
})
export type Secrets = z.infer<typeof secretsShape>

/** Reads the secrets that the WAN generates at its first start. Waits for the file, since containers start in any order. */
export async function loadSecrets(config: Pick<TestbedConfig, 'secretsFile'>): Promise<Secrets> {
  for (;;) {
    try {
      return secretsShape.parse(JSON.parse(readFileSync(config.secretsFile, 'utf8')))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      await pause(50)
    }
  }
}

const oneLine = z.string().regex(/^\P{Cc}+$/u, 'expected text without control characters')

const imagePrefix = z
  .string()
  .regex(/^[a-z\d][\w.-]*(:\d+)?(\/[a-z\d][a-z\d_.-]*)*$/, 'expected an image prefix such as registry.example/team')

const hostEnvironment = z.object({
  DOCKER_HOST: oneLine.optional(),
  DOCKER_CONTEXT: oneLine.optional(),
  DOCKER_CONFIG: oneLine.optional(),
  DOCKER_CERT_PATH: oneLine.optional(),
  /** Any value enables TLS. Certificates default to those in Docker's configuration folder. */
  DOCKER_TLS_VERIFY: z.string().optional(),
  /** Overrides the base image of all containers. */
  FIREDRILL_BASE: oneLine.optional(),
  /** A mirror of Docker Hub. */
  FIREDRILL_MIRROR: imagePrefix.optional(),
  /** The location of firedrill's own published images. */
  FIREDRILL_REGISTRY: imagePrefix.optional(),
  /** Replaces the pools from which world networks are allocated. */
  FIREDRILL_NETWORK_BASE: z
    .cidrv4('expected a network such as 10.231.0.0/16')
    .refine(
      (network) => Number(network.split('/')[1]) <= 21,
      'expected a /21 or larger (each network of a world uses a /24)',
    )
    .optional(),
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
  mirror: string | null
  registry: string | null
  networkBase: string | null
  host: string | null
  port: number | null
  maven: string | null
  environment: Readonly<Record<string, string | undefined>>
}>

/** @throws Error if a variable is invalid */
export function loadHostConfig(source: Readonly<Record<string, string | undefined>> = process.env): HostConfig {
  const present = Object.fromEntries(Object.entries(source).filter(([, value]) => value !== ''))
  const value = readVariables(hostEnvironment, present)
  return Object.freeze({
    dockerHost: value.DOCKER_HOST ?? null,
    dockerContext: value.DOCKER_CONTEXT ?? null,
    dockerConfigFolder: value.DOCKER_CONFIG ?? null,
    dockerCertificates: value.DOCKER_CERT_PATH ?? null,
    dockerVerifiesTls: value.DOCKER_TLS_VERIFY !== undefined,
    base: value.FIREDRILL_BASE ?? null,
    mirror: value.FIREDRILL_MIRROR ?? null,
    registry: value.FIREDRILL_REGISTRY ?? null,
    networkBase: value.FIREDRILL_NETWORK_BASE ?? null,
    host: value.FIREDRILL_HOST ?? null,
    port: value.FIREDRILL_PORT ?? null,
    maven: value.FIREDRILL_MAVEN ?? null,
    environment: Object.freeze({ ...source }),
  })
}
