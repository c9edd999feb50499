import { databaseWorkloads } from '#schema/workload.ts'
import type { Database } from '../database.ts'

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
    defaultDatabase: 'postgres',
    noPassword: /\btrust\b|ALLOW_EMPTY_PASSWORD=yes/,
    port: /(?:^PGPORT=|^POSTGRESQL_PORT_NUMBER=|^(?:postgres )?-p |-c port=)(\d+)/m,
    proxyPorts: [5432, 6432, 5000, 9999],
    primary: "{ http: ':8008/primary', standby: ':8008/replica' } # with Patroni",
  },
  loadDriver: async () => (await import('./driver.ts')).driver,
  failover: { connect: async (url, address) => (await import('./failover.ts')).connectSession(url, address) },
  external: {
    load: async () => (await import('./external.ts')).external,
    variables: { password: 'PGPASSWORD', tlsMode: 'PGSSLMODE', sent: ['PGOPTIONS'] },
  },
}
