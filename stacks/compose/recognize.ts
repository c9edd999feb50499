// Guesses what a service is. Images alone mislead: all services of Patroni's demo file use the same one.
import { stringsIn } from '#runtime/json-strings.ts'
import type { ComposeService } from './compose-model.ts'

/** The first match wins, so `redis-sentinel` is a Sentinel and `postgres-exporter` is a tool. */
const kinds = {
  tool: /exporter|(pg|my|redis).?admin|adminer|pgweb|commander|insight|mongo.express|grafana|prometheus|monitor|backup|\b(ui|cli|client)\b/,
  balancer: /haproxy|nginx|traefik|caddy|envoy|pgbouncer|pgpool|pgcat|proxysql|maxscale|router|mongos(?![a-z])|\blb\b/,
  sentinel: /sentinel/,
  etcd: /etcd/,
  coordinator: /consul|(zoo|clickhouse.)keeper|arbiter|garbd|witness|config.?(svr|server)/,
  postgres: /patroni|spilo|postgres(?!t)|postgis|pgvecto|pgautoupgrade|timescale|\bpg(?![a-z])/,
  redis: /redis(?!h)|valkey|keydb/,
  mongodb: /mongo/,
  mysql: /maria|mysql|galera|percona/,
  database: /cassandra|scylla|cockroach|yugabyte|clickhouse|couchdb|mssql/,
  kafka: /kafka/,
  broker: /rabbit|\bnats/,
} as const
export type ServiceKind = keyof typeof kinds

/** Options and variables that give a database's image another role. */
const modes: readonly (readonly [RegExp, ServiceKind])[] = [
  [/--sentinel|(redis|valkey)-sentinel /, 'sentinel'],
  [/pg_autoctl create monitor|--configsvr|\bgarbd |_MODE=(arbiter|configsvr)|_ROLES=controller( |$)/, 'coordinator'],
  [/\bmongos -|_MODE=mongos/, 'balancer'],
  [/\b(redis|valkey)-server /, 'redis'],
]

/** Joins a command, which may be text or a list. */
export function commandLine(...parts: readonly unknown[]): string {
  return stringsIn(parts)
    .map(({ text }) => text)
    .join(' ')
}

/** Tries the options, the name, the program, the image and the health check. Returns undefined if nothing matches. */
export function recognize(name: string, service: ComposeService): ServiceKind | undefined {
  const { image = '', environment } = service
  const command = commandLine(service['entrypoint'], service['command'])
  const options = [command, ...Object.entries(environment).map((pair) => pair.join('='))].join(' ')
  const mode = modes.find(([pattern]) => pattern.test(options))
  if (mode !== undefined) return mode[1]
  const probe = /\b(pg(?=_isready)|redis(?=-cli))/.exec(commandLine(service['healthcheck']))?.[0] ?? ''
  // An app's tag may name its database, as in umami:postgresql-latest.
  const [byName, ...others] = [name, command.split(/\s/)[0]!, image.replace(/[:@][^/]*$/, ''), probe].map((text) =>
    (Object.keys(kinds) as ServiceKind[]).find((kind) => kinds[kind].test(text.toLowerCase())),
  )
  // A proxy or coordinator may be named after its database.
  return others.find((kind) => kind === 'balancer' || kind === 'coordinator') ?? byName ?? others.find(Boolean)
}
