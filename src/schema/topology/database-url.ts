// A parsed database URL. src/databases/url.ts has the parser.
import type { TlsSettings } from './tls-settings.ts'

export interface DatabaseHost {
  /** An IPv6 address has no brackets. */
  readonly host: string
  readonly port: number
}

/** Returns `HOST:PORT`, with an IPv6 address in brackets. */
export function formatHost({ host, port }: DatabaseHost): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

export interface DatabaseUrl {
  /** The canonical name of the scheme, even if the URL uses an alias. */
  readonly scheme: string
  readonly hosts: readonly DatabaseHost[]
  /** `user`, `password` and `path` are percent-decoded, and empty if absent. */
  readonly user: string
  readonly password: string
  /** Usually the name of a database on the server. */
  readonly path: string
  readonly parameters: Readonly<Record<string, string>>
  readonly tls: TlsSettings
}
