import { databaseWorkloads } from '#schema/load/workload.ts'
import type { Database } from '../database.ts'

export const database: Database = {
  label: 'MongoDB',
  folder: 'src/databases/mongodb',
  schemes: [
    { name: 'mongodb', port: 27_017, discoversServers: true },
    { name: 'mongodb+srv', port: 27_017, discoversServers: true },
  ],
  tlsSchemes: ['mongodb+srv'],
  hasMonitorConnections: true,
  workloads: databaseWorkloads,
  service: { image: /mongo/, shard: /shardsvr/, purpose: 'database', isPresumedMember: true },
  init: {
    variables: {
      user: ['MONGO_INITDB_ROOT_USERNAME', 'MONGODB_INITDB_ROOT_USERNAME', 'MONGODB_ROOT_USER'],
      password: ['MONGO_INITDB_ROOT_PASSWORD', 'MONGODB_INITDB_ROOT_PASSWORD', 'MONGODB_ROOT_PASSWORD'],
    },
    clusterName: /(?<=--replSet[ =]|REPLICA_SET_NAME=)[\w-]+/g,
    promoter: /repl(ica)?.?set|shardsvr/i,
    proxyPorts: [27_017],
    primary: "{ exec: [mongosh, --quiet, --eval, 'quit(db.hello().isWritablePrimary ? 0 : 1)'] }",
    hasQuorum: true,
    hasArbiters: true,
  },
  loadDriver: async () => (await import('./driver.ts')).driver,
  loadContents: async () => (await import('./contents.ts')).listContents,
  guarded: { load: async () => (await import('./guarded.ts')).guarded },
}
