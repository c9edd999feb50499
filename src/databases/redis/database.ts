import { databaseWorkloads } from '#schema/load/workload.ts'
import type { Database } from '../database.ts'
import { replication } from './replication.ts'

const clusterMode = /^\S*(redis|valkey)-cluster|cluster[-_]enabled[ ="']+yes/i

/** Includes Valkey. */
export const database: Database = {
  label: 'Redis',
  folder: 'src/databases/redis',
  schemes: [
    { name: 'redis', port: 6379, aliases: /^rediss$/ },
    {
      name: 'redis+sentinel',
      port: 26_379,
      aliases: /^rediss\+sentinel$/,
      namesMonitors: true,
      discoversServers: true,
    },
  ],
  tlsSchemes: ['rediss', 'rediss+sentinel'],
  checkUrl({ scheme, path }) {
    if (scheme === 'redis+sentinel' && path === '')
      throw new RangeError('the URL has no master name; write redis+sentinel://HOSTS/MASTER_NAME')
    if (scheme === 'redis' && !/^\d*$/.test(path)) throw new RangeError('the path of a redis: URL must be a number')
  },
  workloads: databaseWorkloads,
  service: {
    image: /redis(?!h)|valkey|keydb/,
    command: /\b(redis|valkey)-server /,
    healthCheck: /\bredis-cli/,
    shard: clusterMode,
    purpose: 'cache',
  },
  init: {
    variables: { password: ['REDIS_PASSWORD', 'VALKEY_PASSWORD'] },
    passwordOption: /requirepass[ "']*(\$\(.*?\)|[^\s"']*)/,
    port: /^(?:REDIS|VALKEY)_PORT_NUMBER=(\d+)/m,
    promoter: /sentinel|(redis|valkey)-cluster|cluster[-_]enabled[ ="']+yes/i,
    proxyPorts: [6379],
    primary: "{ exec: [sh, -c, 'redis-cli role | grep -qx master'] }",
    unsupported: clusterMode,
  },
  // The section has a line for each database with keys.
  isEmptyScript: String.raw`[ "$({ redis-cli INFO keyspace || valkey-cli INFO keyspace; } | tr -d '\r\n')" = '# Keyspace' ]`,
  loadDriver: async () => (await import('./driver.ts')).driver,
  loadContents: async () => (await import('./contents.ts')).listContents,
  failover: {
    connect: async (url, address) => (await import('./failover.ts')).connectSession(url, address),
    connectionLimitError: /max number of clients/,
    demotion: 'in-place',
    relay: 'relay-main.cjs',
    isMultiplexed: true,
  },
  replication,
  guarded: { load: async () => (await import('./guarded.ts')).guarded },
}
