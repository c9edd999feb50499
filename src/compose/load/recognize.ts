// Guesses what a service is. Images alone mislead: all services of Patroni's demo file use the same one.
import { globSync } from 'node:fs'
import { basename } from 'node:path'
import { findScheme, listDatabases, nameOf } from '#databases/registry.ts'
import { stringsIn } from '#util/json-strings.ts'
import type { ComposeService } from './compose-model.ts'
import { readOptionalFile } from './expansion.ts'

/** A database's name, or one of the other kinds in `listKinds`. */
export type ServiceKind = string
type Rule = readonly [RegExp, ServiceKind]

function rulesOf(pattern: 'image' | 'command' | 'healthCheck', ...purposes: readonly string[]): readonly Rule[] {
  return listDatabases().flatMap((database): Rule[] => {
    const { purpose, [pattern]: found } = database.service
    return found !== undefined && (purposes.length === 0 || purposes.includes(purpose))
      ? [[found, nameOf(database)]]
      : []
  })
}

/** The first match wins, so `redis-sentinel` is a Sentinel, `postgres-exporter` is a tool and `patroni-etcd` is etcd. */
function listKinds(): readonly Rule[] {
  return [
    [
      /exporter|(pg|my|redis).?admin|adminer|pgweb|commander|insight|mongo.express|grafana|prometheus|monitor|backup|\b(ui|cli|client)\b/,
      'tool',
    ],
    [
      /haproxy|nginx|traefik|caddy|envoy|pgbouncer|pgpool|pgcat|proxysql|maxscale|router|mongos(?![a-z])|\blb\b/,
      'balancer',
    ],
    [/sentinel/, 'sentinel'],
    ...rulesOf('image', 'coordinator'),
    [/consul|(zoo|clickhouse.)keeper|arbiter|garbd|witness|config.?(svr|server)/, 'coordinator'],
    ...rulesOf('image', 'database', 'cache'),
    [/cassandra|scylla|cockroach|yugabyte|clickhouse|couchdb|mssql/, 'database'],
    ...rulesOf('image', 'broker'),
    [/rabbit|\bnats/, 'broker'],
  ]
}

function firstMatch(rules: readonly Rule[], text: string): ServiceKind | undefined {
  return rules.find(([pattern]) => pattern.test(text))?.[1]
}

/** The options and variables that give a database's image another role. */
const modes: readonly Rule[] = [
  [/--sentinel|(redis|valkey)-sentinel /, 'sentinel'],
  [/pg_autoctl create monitor|--configsvr|\bgarbd |_MODE=(arbiter|configsvr)|_ROLES=controller( |$)/, 'coordinator'],
  [/\bmongos -|_MODE=mongos/, 'balancer'],
]

/** Joins a command, which may be text or a list. */
export function commandLine(...parts: readonly unknown[]): string {
  return stringsIn(parts)
    .map(({ text }) => text)
    .join(' ')
}

/**
 * Recognizes a database by its login variables. An app often has the same variables, so the service must also be named
 * like a database, and must have no variable with a server's address.
 */
function recognizeByLogin(name: string, { environment }: ComposeService): ServiceKind | undefined {
  const hasServerName = /^pg|(^|[-_])(db|database)[-_]?(\d*|primary|replica|standby)$/.test(name)
  if (!hasServerName || Object.keys(environment).some((key) => /(HOST|SERVER|URL|URI)$/.test(key))) return undefined
  const [database, ...others] = listDatabases().filter(({ init }) =>
    init?.variables?.password?.some((key) => key in environment),
  )
  return database !== undefined && others.length === 0 ? nameOf(database) : undefined
}

/**
 * The suffix of a client's name, as in `kafka-consumer` or `supabase/postgres-meta`. A server's name ends with its product, as
 * in `api-redis`.
 */
const clientSuffix =
  /[-_](app|api|web|http|meta|mcp|backend|demo|example|worker|producer|consumer|publisher|subscriber)s?[-_]?\d*$/
const appLaunchers =
  /^(node|np[mx]|yarn|pnpm|bun|deno|python[\d.]*|gunicorn|uvicorn|flask|celery|bundle|rails|ruby|php|dotnet)$/

/**
 * The service's name, its program and its image. `isOfClient` marks a text that may name a store which the service only
 * uses, as `kafka-consumer` does.
 */
function namesOf(name: string, service: ComposeService): readonly { text: string; isOfClient: boolean }[] {
  const [program = ''] = commandLine(service['entrypoint'], service['command']).split(/\s/)
  // An app's tag may name its database, as in umami:postgresql-latest.
  const image = service.image?.replace(/[:@][^/]*$/, '') ?? ''
  return [
    { text: name.toLowerCase(), isOfClient: clientSuffix.test(name) },
    { text: program.toLowerCase(), isOfClient: clientSuffix.test(program) },
    { text: image, isOfClient: clientSuffix.test(image) || appLaunchers.test(basename(program)) },
  ]
}

/** Tries the options, the name, the program, the image, the health check and the login. Returns undefined if nothing matches. */
export function recognize(name: string, service: ComposeService): ServiceKind | undefined {
  const command = commandLine(service['entrypoint'], service['command'])
  const options = [command, ...Object.entries(service.environment).map((pair) => pair.join('='))].join(' ')
  const mode = firstMatch([...modes, ...rulesOf('command')], options)
  if (mode !== undefined) return mode
  const kinds = listKinds()
  const [byName, ...others] = namesOf(name, service).map(({ text, isOfClient }) => {
    const kind = firstMatch(kinds, text)
    return isOfClient && kind !== 'tool' && kind !== 'balancer' ? undefined : kind
  })
  others.push(firstMatch(rulesOf('healthCheck'), commandLine(service['healthcheck'])))
  others.push(recognizeByLogin(name, service))
  // A proxy or coordinator may be named after its database.
  return others.find((kind) => kind === 'balancer' || kind === 'coordinator') ?? byName ?? others.find(Boolean)
}

/** The default ports of products without a driver, by the name of their image, program or service. */
const defaultPorts: readonly (readonly [RegExp, number])[] = [
  [/memcached/, 11_211],
  [/rabbit/, 5672],
  [/\bnats/, 4222],
  [/mosquitto|emqx/, 1883],
  [/activemq/, 61_616],
  [/beanstalkd/, 11_300],
  [/redpanda$/, 9092],
  [/dragonfly/, 6379],
  [/clickhouse/, 8123],
  [/(elastic|open)search(?!.dashboards)/, 9200],
  [/meilisearch/, 7700],
  [/typesense/, 8108],
  [/qdrant/, 6333],
  [/\bsolr/, 8983],
  [/\bminio$/, 9000],
  [/cassandra|scylla/, 9042],
  [/cockroach/, 26_257],
  [/couchdb/, 5984],
  [/neo4j/, 7687],
  [/influxdb/, 8086],
  [/mssql/, 1433],
  [/mail(hog|pit|dev|catcher)/, 1025],
  [/postfix|exim|smtp4dev/, 25],
]

/** Undefined unless the service is a known product that apps use, such as a database, a broker or a mail server. */
export function defaultPortOf(name: string, service: ComposeService): number | undefined {
  const kind = recognize(name, service)
  if (![undefined, 'database', 'broker'].includes(kind)) return findScheme(kind)?.port
  const names = namesOf(name, service).filter(({ isOfClient }) => !isOfClient)
  return defaultPorts.find(([pattern]) => names.some(({ text }) => pattern.test(text)))?.[1]
}

/** The command and the environment, followed by the mounted configuration files without their comments. */
export function configurationOf({ entrypoint, command, environment, volumes }: ComposeService): string {
  const line = commandLine(entrypoint, command).replaceAll(
    /\$\{?(\w+)\}?/g,
    (all, name: string) => environment[name] ?? all,
  )
  const mounted = volumes
    .flatMap(({ type, source = '' }) => (type === 'bind' ? source : []))
    .flatMap((path) => (/\.(conf|cfg|cnf)$/.test(path) ? path : globSync(`${path}/*.{conf,cfg,cnf}`)))
  // A folder may also contain the files of other services.
  const named = mounted.filter((path) => line.includes(`/${basename(path)}`))
  const texts = (named.length > 0 ? named : mounted).map((path) =>
    (readOptionalFile(path) ?? '').replaceAll(/(^|\s)#.*/g, ''),
  )
  return [line, ...Object.entries(environment).map((pair) => pair.join('=')), ...texts].join('\n')
}

/** Whether the server holds only a part of its cluster's data. */
export function isShard(name: string, service: ComposeService): boolean {
  const pattern = findScheme(recognize(name, service))?.database.service.shard
  return pattern?.test(`${service.image} ${configurationOf(service)}`) === true
}
