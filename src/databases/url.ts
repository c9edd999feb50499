// Parses database URLs with a list of hosts, which the WHATWG URL parser rejects.
import { type DatabaseHost, type DatabaseUrl, formatHost } from '#schema/topology/database-url.ts'
import { parseTlsSettings, requiresTls } from '#schema/topology/tls-settings.ts'
import { findScheme, requireScheme } from './registry.ts'

/** The password ends at the last `@`, because a substituted variable is not percent-encoded. */
const syntax = /^([\w+]+):\/\/(?:([^:]*)(?::(.*))?@)?([^/?@]*)(?:\/([^?@]*))?(?:\?([^@]*))?$/s
/** By RFC 3986, the hosts end at the first `/` or `?`. This captures them if an `@` follows. */
const hostsBeforeLastAt = /^[\w+]+:\/\/(?:[^/?]*@)?([^/?@]*)[/?].*@/s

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

/** @throws RangeError if another client library could parse the URL as a different server, account or setting */
function requireOneMeaning(text: string, login: Readonly<Record<string, string>>, query: URLSearchParams): void {
  if (parseHosts(hostsBeforeLastAt.exec(text)?.[1] ?? '', 1) !== null)
    throw new RangeError(
      'the URL is ambiguous, because an @ follows what may be its host; write that @ as %40, or percent-encode the password',
    )
  const names = [...query.keys(), ...Object.keys(login).filter((name) => login[name] !== '')]
  if (new Set(names).size < names.length)
    throw new RangeError('the URL is ambiguous, because it repeats a parameter, the user or the password; remove one')
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** @throws RangeError whose message quotes no value of the URL, since any part of a malformed URL may be a password */
export function parseDatabaseUrl(text: string): DatabaseUrl {
  const [, spelling = '', user = '', password = '', hostList = '', path = '', query] = syntax.exec(text) ?? []
  const { name: scheme, port, database } = requireScheme(spelling)
  const search = new URLSearchParams(query)
  requireOneMeaning(text, { user, password }, search)
  const hosts = parseHosts(hostList, port)
  if (hosts === null)
    throw new RangeError('the URL has an invalid host list; write HOST, HOST:PORT or [IPV6]:PORT, separated by commas')
  const parameters = Object.fromEntries(search)
  if (['host', 'hostaddr', 'port', 'dbname', 'db'].some((parameter) => parameter in parameters))
    throw new RangeError('a parameter cannot select the server or the database; write HOST:PORT/DATABASE')
  const tls = parseTlsSettings(parameters, impliesTls(spelling))
  if (!requiresTls(tls) && (tls.mode ?? 'disable') !== 'disable' && !database.negotiatesTls)
    throw new RangeError(`${scheme} cannot negotiate TLS; set sslmode to verify-full or disable`)
  const url = {
    scheme,
    hosts,
    user: parameters['user'] ?? decode(user),
    password: parameters['password'] ?? decode(password),
    path: decode(path),
    parameters,
    tls,
  }
  database.checkUrl?.(url)
  return url
}

const spellingOf = (text: string): string => text.split(':', 1)[0]!

function impliesTls(spelling: string): boolean {
  return findScheme(spelling)?.database.tlsSchemes?.includes(spelling) === true
}

/**
 * Whether a URL allows an emulated failover. That needs a direct connection, and a relay cannot read an encrypted one.
 */
export function canEmulateFailover(text: string): boolean {
  const spelling = spellingOf(text)
  const scheme = findScheme(spelling)
  return scheme?.database.failover !== undefined && !scheme.namesMonitors && !impliesTls(spelling)
}

/** The URL of one database server. The port defaults to that host's port in `text`, and then to the standard port. */
export function memberUrl(text: string, host: string, port?: number): string {
  let url = parseDatabaseUrl(text)
  let scheme = impliesTls(spellingOf(text)) ? spellingOf(text) : url.scheme
  if (requireScheme(scheme).namesMonitors) {
    url = { ...url, hosts: [], path: '' }
    scheme = scheme.replace(/\+.*/, '')
  }
  const [user, password, path] = [url.user, url.password, url.path].map(encodeURIComponent)
  const ownPort = port ?? url.hosts.find((listed) => listed.host === host)?.port ?? requireScheme(scheme).port
  return `${scheme}://${user}:${password}@${formatHost({ host, port: ownPort })}/${path}?${new URLSearchParams(url.parameters).toString()}`
}

/** The URL of another database on the same server. The text may contain variables. */
export function withDatabase(text: string, name: string): string {
  return text.replace(
    /^(.*?:\/\/(?:.*@)?[^/?]*)[^?]*/,
    (_all, server: string) => `${server}/${encodeURIComponent(name)}`,
  )
}
