// Guesses what a service is. Images alone mislead: all services of Patroni's demo file use the same one.
import type { ComposeService } from './compose-model.ts'

/** The first match wins, so `redis-sentinel` is a Sentinel and `postgres-exporter` is a tool. */
const kinds = {
  job: /(?<![a-z])(init|setup|migrat\w+|seed|bootstrap)(?![a-z])/,
  tool: /exporter|admin|commander|insight|express|grafana|prometheus|monitor|\b(ui|cli|client)\b/,
  balancer: /haproxy|nginx|traefik|envoy|pgbouncer|pgpool|proxysql|maxscale|\blb\b/,
  sentinel: /sentinel/,
  etcd: /etcd/,
  coordinator: /consul|zookeeper/,
  postgres: /patroni|spilo|postgres|timescale|\bpg(?![a-z])/,
  redis: /redis|valkey|keydb/,
  database: /mongo|maria|mysql|galera|percona|cassandra|rabbit|\bnats|kafka|cockroach|yugabyte/,
} as const
export type ServiceKind = keyof typeof kinds

/** Tries the name, then the start of the command, then the image. Returns undefined if nothing matches. */
export function recognize(name: string, { command, entrypoint, image = '' }: ComposeService): ServiceKind | undefined {
  const words = [entrypoint, command]
    .flat()
    .filter((each) => typeof each === 'string')
    .join(' ')
    .split(/\s+/)
  if (words.includes('--sentinel')) return 'sentinel'
  if (words.join(' ').includes('pg_autoctl create monitor')) return 'coordinator'
  const candidates = Object.keys(kinds) as ServiceKind[]
  return [name, words[0] ?? '', image]
    .map((text, index) =>
      candidates.find((kind) => (kind !== 'job' || index === 0) && kinds[kind].test(text.toLowerCase())),
    )
    .find((kind) => kind !== undefined)
}
