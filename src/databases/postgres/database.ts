import { databaseWorkloads } from '#schema/load/workload.ts'
import type { Database } from '../database.ts'
import { replication } from './replication.ts'

/**
 * In the Bitnami and Red Hat images, the configured user is not a superuser. These variables set the password of
 * `postgres`.
 */
const adminPassword = ['POSTGRESQL_POSTGRES_PASSWORD', 'POSTGRES_POSTGRES_PASSWORD', 'POSTGRESQL_ADMIN_PASSWORD']
const ordinaryUser = /(^POSTGRESQL|^\S*bitnami\w*\/postgresql(?!\/)[^]*^POSTGRES)_USER(NAME)?=(?!postgres$)./m

export const database: Database = {
  label: 'Postgres',
  folder: 'src/databases/postgres',
  // SQLAlchemy appends the name of the client library, as in `postgresql+psycopg2`.
  schemes: [{ name: 'postgres', port: 5432, aliases: /^postgres(ql)?(\+\w+)?$/ }],
  negotiatesTls: true,
  workloads: databaseWorkloads,
  service: {
    image: /patroni|spilo|postgres(?!t)|postgis|pgvecto|pgautoupgrade|timescale|\bpg(?![a-z])/,
    healthCheck: /\bpg_isready/,
    purpose: 'database',
  },
  init: {
    variables: {
      user: [
        'PATRONI_SUPERUSER_USERNAME',
        'PGUSER_SUPERUSER',
        'POSTGRES_USER',
        'POSTGRESQL_USERNAME',
        'POSTGRESQL_USER',
        'PGUSER',
      ],
      password: ['PATRONI_SUPERUSER_PASSWORD', 'PGPASSWORD_SUPERUSER', 'POSTGRES_PASSWORD', 'POSTGRESQL_PASSWORD'],
      database: ['POSTGRES_DB', 'POSTGRESQL_DATABASE', 'PGDATABASE', 'POSTGRES_USER'],
    },
    defaultUser: 'postgres',
    userOfImage: (image) => (/\bsupabase\/postgres(:|@|$)/.test(image) ? 'supabase_admin' : undefined),
    adminPassword,
    defaultDatabase: 'postgres',
    noPassword: /\btrust\b|ALLOW_EMPTY_PASSWORD=yes/,
    port: /(?:^PGPORT=|^POSTGRESQL_PORT_NUMBER=|^(?:postgres )?-p |-c port=)(\d+)/m,
    clusterName: /^(PATRONI_SCOPE|SCOPE|PATRONI_CITUS_GROUP)=.+/gm,
    promoter: /patroni|spilo|repmgr|pg_?auto_?(ctl|failover)|stolon|pgpool|pacemaker/i,
    proxyPorts: [5432, 6432, 5000, 9999],
    primary: "{ http: ':8008/primary', standby: ':8008/replica' } # with Patroni",
  },
  administrator: {
    isLocked: (description) =>
      ordinaryUser.test(description) && !adminPassword.some((name) => description.includes(name)),
    variablesFor: (password) => Object.fromEntries(adminPassword.map((name) => [name, password])),
  },
  loadDriver: async () => (await import('./driver.ts')).driver,
  loadContents: async () => (await import('./contents.ts')).listContents,
  loadCounters: async () => (await import('./counters.ts')).spreadCounters,
  failover: {
    connect: async (url, address) => (await import('./failover.ts')).connectSession(url, address),
    connectionLimitError: /too many (clients|connections)|remaining connection slots/,
    demotion: 'restart',
    hasOpenTransactions: true,
    advise: (problem) =>
      problem.includes('standby')
        ? 'The mode read-only needs a server that allows pg_basebackup, and disk space for a copy of its data'
        : undefined,
  },
  replication,
  guarded: {
    load: async () => (await import('./guarded.ts')).guarded,
    variables: { password: 'PGPASSWORD', tlsMode: 'PGSSLMODE', sent: ['PGOPTIONS'] },
  },
}
