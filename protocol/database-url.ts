// Database URLs with a list of hosts, which the WHATWG URL parser rejects.

const defaultPorts = { postgres: 5432, redis: 6379, 'redis+sentinel': 26_379, etcd: 2379 } as const
const sslModes = ['disable', 'allow', 'prefer', 'require']
/** The password ends at the last `@`, because a substituted variable is not percent-encoded. */
const syntax = /^([a-z+]+):\/\/(?:([^:]*)(?::(.*))?@)?([^/?@]*)(?:\/([^?@]*))?(?:\?([^@]*))?$/s

export interface DatabaseHost {
  readonly host: string
  readonly port: number
}

export interface DatabaseUrl {
  readonly scheme: keyof typeof defaultPorts
  readonly hosts: readonly DatabaseHost[]
  /** `user`, `password` and `path` are percent-decoded, and empty if absent. */
  readonly user: string
  readonly password: string
  /** The Postgres database, the Redis database number, or Sentinel's master name. */
  readonly path: string
  readonly parameters: Readonly<Record<string, string>>
}

/** @throws RangeError whose message quotes no part of the URL, since any part of a malformed URL may be a password */
export function parseDatabaseUrl(text: string): DatabaseUrl {
  const [, name = '', user = '', password = '', hostList = '', path = '', query] = syntax.exec(text) ?? []
  const scheme = (name === 'postgresql' ? 'postgres' : name) as DatabaseUrl['scheme']
  if (!Object.hasOwn(defaultPorts, scheme))
    throw new RangeError(
      'the URL must start with postgres://, redis://, redis+sentinel:// or etcd://; other databases need a driver command',
    )
  const hosts = hostList.split(',').map((authority) => {
    const [, host, port = defaultPorts[scheme]] = /^([\w.-]+)(?::([1-9]\d*))?$/.exec(authority) ?? []
    if (host === undefined || Number(port) > 65_535)
      throw new RangeError('the URL has an invalid host list; write HOST or HOST:PORT, separated by commas')
    return { host, port: Number(port) }
  })
  const parameters = Object.fromEntries(new URLSearchParams(query))
  if (scheme === 'redis+sentinel' && path === '')
    throw new RangeError('the URL has no master name; write redis+sentinel://HOSTS/MASTER_NAME')
  if (scheme === 'redis' && !/^\d*$/.test(path)) throw new RangeError('the path of a redis: URL must be a number')
  if (!sslModes.includes(parameters['sslmode'] ?? 'prefer'))
    throw new RangeError(`the load client cannot verify certificates; set sslmode to one of ${sslModes.join(', ')}`)
  return {
    scheme,
    hosts,
    user: parameters['user'] ?? decode(user),
    password: parameters['password'] ?? decode(password),
    path: decode(path),
    parameters,
  }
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
  return `${url.scheme}://${user}:${password}@${host}:${ownPort}/${path}?${new URLSearchParams(url.parameters).toString()}`
}
