// The failovers that managed services document. `npm run docs` renders this table in docs/reference/providers.md.
import type { FailoverMode } from '#schema/faults/database-failover.ts'

export interface Provider {
  readonly label: string
  /** The name of each database that the provider offers. */
  readonly databases: readonly string[]
  /** Every provider has `reset`, because a restart or a planned failover closes connections. */
  readonly modes: readonly ['reset', ...FailoverMode[]]
  /** The longest typical downtime; absent if the provider gives no number. */
  readonly downtimeMs?: number
  /** The URL of the source for each statement. */
  readonly sources: Readonly<Record<string, string>>
}

export const providers: Readonly<Record<string, Provider>> = {
  rds: {
    label: 'RDS',
    databases: ['postgres', 'mysql'],
    modes: ['reset', 'new-address'],
    downtimeMs: 120_000,
    sources: {
      'A Multi-AZ instance changes its DNS record, typically after 60 to 120 s':
        'https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/Concepts.MultiAZ.Failover.html',
    },
  },
  aurora: {
    label: 'Aurora',
    databases: ['postgres', 'mysql'],
    modes: ['reset', 'silent', 'read-only', 'new-address'],
    downtimeMs: 60_000,
    sources: {
      'With a replica, service typically returns within 60 s':
        'https://docs.aws.amazon.com/AmazonRDS/latest/AuroraUserGuide/Concepts.AuroraHighAvailability.html',
      'Clients may have to time out, and a cached name can lead to a reader':
        'https://docs.aws.amazon.com/AmazonRDS/latest/AuroraUserGuide/AuroraPostgreSQL.BestPractices.FastFailover.html',
    },
  },
  elasticache: {
    label: 'ElastiCache',
    databases: ['redis'],
    modes: ['reset', 'read-only', 'new-address'],
    sources: {
      'A replica is promoted within seconds, and DNS changes':
        'https://docs.aws.amazon.com/AmazonElastiCache/latest/dg/AutoFailover.html',
      'According to ioredis, a manual promotion leaves clients on the demoted primary':
        'https://github.com/redis/ioredis#reconnect-on-error',
    },
  },
  'cloud-sql': {
    label: 'Cloud SQL',
    databases: ['postgres', 'mysql'],
    modes: ['reset'],
    downtimeMs: 60_000,
    sources: {
      'Connections are closed, and the same address works again after about 60 s':
        'https://cloud.google.com/sql/docs/postgres/high-availability',
    },
  },
  memorystore: {
    label: 'Memorystore',
    databases: ['redis'],
    modes: ['reset'],
    downtimeMs: 30_000,
    sources: {
      'The Standard Tier drops connections, and the same address works again after 30 s on average':
        'https://cloud.google.com/memorystore/docs/redis/high-availability-for-memorystore-for-redis',
    },
  },
  'azure-database': {
    label: 'Azure Database',
    databases: ['postgres', 'mysql'],
    modes: ['reset', 'new-address'],
    downtimeMs: 120_000,
    sources: {
      'A flexible server for Postgres changes its DNS record after 60 to 120 s':
        'https://learn.microsoft.com/azure/postgresql/flexible-server/concepts-high-availability',
      'A flexible server for MySQL does so too if it has VNet integration, or has no load balancer yet':
        'https://learn.microsoft.com/azure/mysql/flexible-server/concepts-high-availability',
    },
  },
  'azure-mysql-load-balancer': {
    label: 'Azure Database behind a load balancer',
    databases: ['mysql'],
    modes: ['reset'],
    downtimeMs: 120_000,
    sources: {
      'A flexible server with public access or a private link keeps its address, if it was created or migrated since October 2025. A failover takes up to 120 s':
        'https://learn.microsoft.com/azure/mysql/flexible-server/concepts-high-availability',
    },
  },
  'azure-cache': {
    label: 'Azure Cache',
    databases: ['redis'],
    modes: ['reset', 'silent'],
    downtimeMs: 15_000,
    sources: {
      'Connections are closed, and the same address typically works again within 15 s':
        'https://learn.microsoft.com/azure/azure-cache-for-redis/cache-failover',
      'Linux clients can hang for 13 minutes':
        'https://learn.microsoft.com/azure/azure-cache-for-redis/cache-best-practices-connection',
    },
  },
}

/** The names of the providers that offer a database. */
export function providersOf(database: string): readonly string[] {
  return Object.keys(providers).filter((name) => providers[name]!.databases.includes(database))
}
