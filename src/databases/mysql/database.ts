import { databaseWorkloads } from '#schema/load/workload.ts'
import type { Database } from '../database.ts'
import { replication } from './replication.ts'

/** Includes MariaDB. */
export const database: Database = {
  label: 'MySQL',
  folder: 'src/databases/mysql',
  // SQLAlchemy appends the name of the client library, as in `mysql+pymysql`.
  schemes: [{ name: 'mysql', port: 3306, aliases: /^(mysql|mariadb)(\+\w+)?$/ }],
  negotiatesTls: true,
  workloads: databaseWorkloads,
  service: {
    // Percona also distributes other databases.
    image: /maria|mysql|galera|percona(?!.*(mongo|valkey))/,
    healthCheck: /\b(mysql|mariadb-)admin\b/,
    purpose: 'database',
    isPresumedMember: true,
  },
  init: {
    variables: {
      user: ['MARIADB_ROOT_USER', 'MYSQL_ROOT_USER'],
      password: ['MARIADB_ROOT_PASSWORD', 'MYSQL_ROOT_PASSWORD'],
      database: ['MARIADB_DATABASE', 'MYSQL_DATABASE'],
    },
    defaultUser: 'root',
    defaultDatabase: 'mysql',
    noPassword: /ALLOW_EMPTY_(ROOT_)?PASSWORD=(y|true|1)/i,
    port: /^(?:MYSQL_TCP_PORT|(?:MYSQL|MARIADB)_PORT_NUMBER)=(\d+)/m,
    promoter: /galera|wsrep|xtradb-cluster|group.replication|mysql-?router|orchestrator|maxscale|replication-manager/i,
    proxyPorts: [3306, 6033, 6446, 4006],
    primary: `{ exec: [sh, -c, 'mysql -p"$MYSQL_ROOT_PASSWORD" -Ne "SELECT @@read_only" | grep -qx 0'] }`,
    multiPrimary: /galera|wsrep|xtradb-cluster/i,
  },
  administrator: {
    isLocked(description) {
      // The official images take any value for true, even "no".
      if (/^(MYSQL|MARIADB)_RANDOM_ROOT_PASSWORD=./m.test(description)) return true
      return /^(MYSQL|MARIADB)_USER=./m.test(description) && !/(ROOT|EMPTY)_PASSWORD\w*=/.test(description)
    },
    variablesFor(password) {
      const settings = { ROOT_PASSWORD: password, ROOT_HOST: '%', RANDOM_ROOT_PASSWORD: '', ROOT_PASSWORD_FILE: '' }
      const withPrefix = (prefix: string) => Object.entries(settings).map(([name, value]) => [prefix + name, value])
      return { ...Object.fromEntries(['MYSQL_', 'MARIADB_'].flatMap(withPrefix)), MYSQL_ONETIME_PASSWORD: '' }
    },
  },
  loadDriver: async () => (await import('./driver.ts')).driver,
  loadContents: async () => (await import('./contents.ts')).listContents,
  loadCounters: async () => (await import('./counters.ts')).spreadCounters,
  failover: {
    connect: async (url, address) => (await import('./failover.ts')).connectSession(url, address),
    connectionLimitError: /Too many connections|max_user_connections/,
    demotion: 'in-place',
    hasOpenTransactions: true,
    advise: (problem) =>
      problem.includes('Lock wait timeout')
        ? 'An open transaction blocks the mode read-only in MySQL; end it, or use another mode'
        : undefined,
  },
  replication,
  guarded: { load: async () => (await import('./guarded.ts')).guarded },
}
