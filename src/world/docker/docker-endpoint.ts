// Resolves the Docker endpoint as the docker CLI does: DOCKER_HOST first, then the current `docker context`.
import { createHash } from 'node:crypto'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import type { HostConfig } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { parseJson } from '#util/parse-json.ts'
import { tryReadFile } from '#util/files.ts'
import { homeFolder } from '../host/home-folder.ts'
import type { ClientOptions } from './docker-client.ts'

export interface Endpoint {
  /** In DOCKER_HOST format, e.g. `unix:///var/run/docker.sock`. */
  readonly host: string
  readonly context: string
  readonly options: ClientOptions
  /** Folder of the TLS certificates, as in DOCKER_CERT_PATH. Null without TLS. */
  readonly certificates: string | null
  /** Host at which this process reaches published ports. With ssh, the Docker host's own loopback address. */
  readonly publishedAt: string
  /** True if FIREDRILL_HOST sets `publishedAt`. */
  readonly isHostExplicit: boolean
}

const defaultHost = 'unix:///var/run/docker.sock'
const loopback = '127.0.0.1'
const contextEndpoint = z.object({ Host: z.string(), SkipTLSVerify: z.boolean().default(false) })
const contextMeta = z.object({ Endpoints: z.object({ docker: contextEndpoint }) })
/** Excludes options and shell syntax, because ssh may substitute the user and the host into a ProxyCommand. */
const sshAddress = /^(ssh:\/\/(?:\w[\w.-]*@)?(?:\w[\w.-]*|\[[\da-f:]+\])(?::\d+)?)(?:\/|(\/[\w./@+-]+))?$/i

/** @throws EnvironmentError for a context that does not exist or an address of an unknown kind */
export function findEndpoint(config: HostConfig): Endpoint {
  const folder = dockerFolder(config)
  if (config.dockerHost !== null) {
    const certificates = config.dockerCertificates ?? (config.dockerVerifiesTls ? folder : null)
    return endpointOf(config, config.dockerHost, 'DOCKER_HOST', certificates)
  }
  const context = config.dockerContext ?? currentContext(join(folder, 'config.json'))
  if (context === 'default') return endpointOf(config, defaultHost, context, null)
  const id = createHash('sha256').update(context).digest('hex')
  const metaFile = join(folder, 'contexts', 'meta', id, 'meta.json')
  if (!existsSync(metaFile))
    throw new EnvironmentError(
      `Docker context ${context} does not exist (expected ${metaFile}); ${config.dockerContext === null ? 'choose another with: docker context use default' : 'create it with docker context create, or choose one from: docker context ls'}`,
    )
  const meta = contextMeta.safeParse(readJson(metaFile))
  if (!meta.success)
    throw new EnvironmentError(
      `${metaFile} is not a valid Docker context file; recreate context ${context}, or choose another with: docker context use default`,
    )
  const { Host: host, SkipTLSVerify: impliesTls } = meta.data.Endpoints.docker
  const tls = join(folder, 'contexts', 'tls', id, 'docker')
  return endpointOf(config, host, context, existsSync(tls) || (impliesTls && host.startsWith('tcp:')) ? tls : null)
}

export function listContexts(config: HostConfig): readonly string[] {
  const cwd = join(dockerFolder(config), 'contexts', 'meta')
  const files = globSync('*/meta.json', { cwd }).map((file) => readJson(join(cwd, file)))
  return ['default', ...files.flatMap((meta) => z.object({ Name: z.string() }).safeParse(meta).data?.Name ?? [])]
}

function endpointOf(config: HostConfig, host: string, context: string, certificates: string | null): Endpoint {
  const options = optionsOf(host, certificates)
  const machine = options.host ?? loopback
  return {
    host,
    context,
    options,
    certificates,
    publishedAt: (options.ssh ? null : config.host) ?? (isLoopback(machine) ? loopback : machine),
    isHostExplicit: config.host !== null,
  }
}

/** Returns the bind address that makes a published port reachable at `publishedAt`. */
export function publishAddress({ publishedAt }: Endpoint): string {
  return isLoopback(publishedAt) ? loopback : '0.0.0.0'
}

/** Strips the brackets from an IPv6 address. */
export function hostOf(url: URL): string {
  return url.hostname.replaceAll(/^\[|\]$/g, '')
}

/** @param host an IPv6 address must not have brackets */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host)
}

/** The docker CLI's configuration folder, or a nonexistent path if the user has no home directory. */
export function dockerFolder(config: HostConfig): string {
  return config.dockerConfigFolder ?? join(homeFolder() ?? '/nonexistent', '.docker')
}

function currentContext(configFile: string): string {
  if (!existsSync(configFile)) return 'default'
  const parsed = z.object({ currentContext: z.string().optional() }).safeParse(readJson(configFile))
  if (!parsed.success)
    throw new EnvironmentError(`${configFile} is not a valid Docker configuration file; fix or remove it`)
  return parsed.data.currentContext || 'default'
}

/** Returns null if the file is missing or is not valid JSON. */
export function readJson(file: string): unknown {
  return parseJson(tryReadFile(file))
}

function optionsOf(host: string, tlsFolder: string | null): ClientOptions {
  // Not parsed as a URL, which would percent-encode spaces in the path.
  if (host.startsWith('unix://')) return { socketPath: host.slice('unix://'.length) }
  const url = URL.parse(host.replace(/^npipe:\/*/, 'npipe:///'))
  if (url?.protocol === 'npipe:') return { socketPath: `//${url.pathname.replace(/^\/*/, '')}` }
  const [, login, remote = '/var/run/docker.sock'] = sshAddress.exec(host) ?? []
  if (login !== undefined) return { host: loopback, ssh: { login, remote } }
  if (url === null || !['tcp:', 'http:', 'https:'].includes(url.protocol) || url.hostname === '')
    throw new EnvironmentError(
      `unsupported Docker address ${host}; use unix://, npipe://, tcp:// or ssh://[user@]host[:port][/socket]`,
    )
  const read = (name: string): string => {
    try {
      return readFileSync(join(tlsFolder ?? '', name), 'utf8')
    } catch (error) {
      throw new EnvironmentError(
        `cannot read the certificates (ca.pem, cert.pem, key.pem) for Docker at ${host} from ${tlsFolder}: ${(error as Error).message}; firedrill requires mutual TLS, so provide all three or use ssh://`,
        { cause: error },
      )
    }
  }
  const [defaultPort, certificates] =
    tlsFolder === null
      ? [2375, {}]
      : [2376, { ca: read('ca.pem'), cert: read('cert.pem'), key: read('key.pem'), protocol: 'https' as const }]
  return { host: hostOf(url), port: url.port === '' ? defaultPort : Number(url.port), ...certificates }
}
