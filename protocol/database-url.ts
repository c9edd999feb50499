// Database URLs with a list of hosts, which the WHATWG URL parser rejects.
import { parseTlsSettings, requiresTls, tlsSettingOf, type TlsSettings } from './tls-settings.ts'
import { databaseWorkloads, type WorkloadName } from './workload.ts'

const defaultPorts = {
  postgres: 5432,
  mysql: 3306,
  mongodb: 27_017,
  'mongodb+srv': 27_017,
  redis: 6379,
  'redis+sentinel': 26_379,
  etcd: 2379,
  kafka: 9092,
} as const
const aliases: Readonly<Record<string, DatabaseUrl['scheme']>> = {
  postgresql: 'postgres',
  mariadb: 'mysql',
  rediss: 'redis',
  'rediss+sentinel': 'redis+sentinel',
}
const tlsSchemes = ['rediss', 'rediss+sentinel', 'mongodb+srv']
/** SQLAlchemy appends the name of the client library, as in `postgresql+psycopg2`. */
const librarySuffix = /(?<=^(?:postgres|postgresql|mysql|mariadb))\+\w+$/
/** The password ends at the last `@`, because a substituted variable is not percent-encoded. */
const syntax = /^([\w+]+):\/\/(?:([^:]*)(?::(.*))?@)?([^/?@]*)(?:\/([^?@]*))?(?:\?([^@]*))?$/s
/** By RFC 3986, the hosts end at the first `/` or `?`. This captures them if an `@` follows. */
const hostsBeforeLastAt = /^[\w+]+:\/\/(?:[^/?]*@)?([^/?@]*)[/?].*@/s

export interface DatabaseHost {
  /** An IPv6 address has no brackets. */
  readonly host: string
  readonly port: number
}

/** Returns `HOST:PORT`, with an IPv6 address in brackets. */
export function formatHost({ host, port }: DatabaseHost): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/** Returns null unless `text` is a comma-separated list of `HOST` or `HOST:PORT`. */
function parseHosts(text: string, defaultPort: number): DatabaseHost[] | null {
  const hosts: DatabaseHost[] = []
  for (const authority of text.split(',')) {
    const [, name, ipv6, port = defaultPort] = /^(?:([\w.-]+)|\[([\da-f:.]+)\])(?::([1-9]\d*))?$/i.exec(authority) ?? []
    const host = name ?? ipv6
    if (host === undefined || Number(port) > 65_535) return null
    hosts.push({ host, port: Number(port) })
  }
  return hosts
}

/** @throws RangeError if another client could take the URL for another server, account or setting */
function requireOneMeaning(text: string, login: Readonly<Record<string, string>>, query: URLSearchParams): void {
  if (parseHosts(hostsBeforeLastAt.exec(text)?.[1] ?? '', 1) !== null)
    throw new RangeError(
      'the URL is ambiguous, because an @ follows what may be its host; write that @ as %40, or percent-encode the password',
    )
  const names = [...query.keys(), ...Object.keys(login).filter((name) => login[name] !== '')]
  if (new Set(names).size < names.length)
    throw new RangeError('the URL is ambiguous, because it repeats a parameter, the user or the password; remove one')
}

export interface DatabaseUrl {
  readonly scheme: keyof typeof defaultPorts
  readonly hosts: readonly DatabaseHost[]
  /** `user`, `password` and `path` are percent-decoded, and empty if absent. */
  readonly user: string
  readonly password: string
  /** The database, the Redis database number, or Sentinel's master name. */
  readonly path: string
  readonly parameters: Readonly<Record<string, string>>
  readonly tls: TlsSettings
}

/** @throws RangeError whose message quotes no value of the URL, since any part of a malformed URL may be a password */
export function parseDatabaseUrl(text: string): DatabaseUrl {
  const [, name = '', user = '', password = '', hostList = '', path = '', query] = syntax.exec(text) ?? []
  const product = name.replace(librarySuffix, '')
  const scheme = aliases[product] ?? (product as DatabaseUrl['scheme'])
  if (!Object.hasOwn(defaultPorts, scheme))
    throw new RangeError(
      `the URL must start with one of ${Object.keys(defaultPorts).join('://, ')}://; other databases need a driver command`,
    )
  const search = new URLSearchParams(query)
  requireOneMeaning(text, { user, password }, search)
  const hosts = parseHosts(hostList, defaultPorts[scheme])
  if (hosts === null)
    throw new RangeError('the URL has an invalid host list; write HOST, HOST:PORT or [IPV6]:PORT, separated by commas')
  const parameters = Object.fromEntries(search)
  if (scheme === 'redis+sentinel' && path === '')
    throw new RangeError('the URL has no master name; write redis+sentinel://HOSTS/MASTER_NAME')
  if (scheme === 'redis' && !/^\d*$/.test(path)) throw new RangeError('the path of a redis: URL must be a number')
  if (scheme === 'kafka') checkKafkaParameters(parameters)
  if (['host', 'hostaddr', 'port', 'dbname', 'db'].some((parameter) => parameter in parameters))
    throw new RangeError('a parameter cannot select the server or the database; write HOST:PORT/DATABASE')
  const tls = parseTlsSettings(parameters, tlsSchemes.includes(name))
  if (!requiresTls(tls) && (tls.mode ?? 'disable') !== 'disable' && scheme !== 'postgres' && scheme !== 'mysql')
    throw new RangeError(`${scheme} cannot negotiate TLS; set sslmode to verify-full or disable`)
  return {
    scheme,
    hosts,
    user: parameters['user'] ?? decode(user),
    password: parameters['password'] ?? decode(password),
    path: decode(path),
    parameters,
    tls,
  }
}

const kafkaParameters =
  /^(acks=(1|all|-1)|(min\.insync\.replicas|replication\.factor)=[1-9]|(processed|sasl\.mechanism|user|password)=.+)$/

/** A misspelled `acks` would test another configuration than the intended one. */
function checkKafkaParameters(parameters: DatabaseUrl['parameters']): void {
  if (Object.entries(parameters).every((pair) => tlsSettingOf(pair[0]) ?? kafkaParameters.test(pair.join('=')))) return
  throw new RangeError(
    'the URL has an invalid parameter; Kafka accepts acks (1 or all), min.insync.replicas, replication.factor, processed, sasl.mechanism and the TLS parameters',
  )
}

export function workloadsOfUrl(text: string): readonly WorkloadName[] {
  return text.startsWith('kafka:') ? ['set', 'queue'] : databaseWorkloads
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** The URL of one database server. The port defaults to that host's port in `text`, and then to the standard port. */
export function memberUrl(text: string, host: string, port?: number): string {
  const parsed = parseDatabaseUrl(text)
  const url: DatabaseUrl =
    parsed.scheme === 'redis+sentinel' ? { ...parsed, scheme: 'redis', hosts: [], path: '' } : parsed
  const [user, password, path] = [url.user, url.password, url.path].map(encodeURIComponent)
  const ownPort = port ?? url.hosts.find((each) => each.host === host)?.port ?? defaultPorts[url.scheme]
  const scheme = text.startsWith('rediss') ? 'rediss' : url.scheme
  return `${scheme}://${user}:${password}@${formatHost({ host, port: ownPort })}/${path}?${new URLSearchParams(url.parameters).toString()}`
}
