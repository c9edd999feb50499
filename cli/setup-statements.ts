// The statements of `watch --print-setup`. After an administrator has run them, the URL's account needs no right to
// create or drop anything. They need no connection, because that account may have no privileges yet.
import { type DatabaseUrl, formatHost } from '#protocol/database-url.ts'
import {
  createMysqlTable,
  createPostgresTable,
  ownershipMarks,
  ownSchema,
  quoteIdentifier,
  rowPrivileges,
  tableNames,
} from '#protocol/tables.ts'
import { shellQuote } from '#world/topology-environment.ts'

const { permanent } = ownershipMarks

function postgres({ user, path, parameters: { schema = ownSchema } }: DatabaseUrl): readonly string[] {
  const account = quoteIdentifier(user || 'postgres')
  const namespace = quoteIdentifier(schema)
  const statements = [
    'BEGIN',
    `CREATE SCHEMA IF NOT EXISTS ${namespace}`,
    `GRANT USAGE ON SCHEMA ${namespace} TO ${account}`,
    ...tableNames.flatMap((table) => [
      ...createPostgresTable(schema, table, permanent),
      `GRANT ${rowPrivileges[table].join(', ')} ON ${namespace}.${table} TO ${account}`,
    ]),
    'COMMIT',
  ]
  return [
    `-- Run this on the primary, in the database ${JSON.stringify(path || user || 'postgres')}. No publication may include the tables.`,
    '-- Autovacuum skips them, so vacuum them now and then.',
    ...statements.map((statement) => `${statement};`),
  ]
}

function mysql({ user, path }: DatabaseUrl): readonly string[] {
  if (path === '') throw new RangeError('the URL has no database; write mysql://HOST/DATABASE')
  const quote = (name: string): string => `\`${name.replaceAll('`', '``')}\``
  const account = `${quote(user || 'root')}@\`%\``
  const statements = [
    `USE ${quote(path)}`,
    ...tableNames.flatMap((table) => [
      createMysqlTable(table, permanent),
      `GRANT ${rowPrivileges[table].join(', ')} ON ${table} TO ${account}`,
    ]),
    `GRANT REPLICATION CLIENT /*M!100509 , REPLICA MONITOR */ ON *.* TO ${account}`,
  ]
  return [
    '-- Run this on the primary. Replace % if the account has another host.',
    '-- The last grant lets firedrill recognize a replica.',
    ...statements.map((statement) => `${statement};`),
  ]
}

function mongodb({ user, path, parameters }: DatabaseUrl): readonly string[] {
  const database = path || 'test'
  const json = JSON.stringify
  const privilege = {
    resource: { db: database, collection: 'firedrill_set' },
    actions: ['find', 'insert', 'update', 'remove'],
  }
  const lines = [
    '// Run this in mongosh, on the primary.',
    `const target = db.getSiblingDB(${json(database)})`,
    `target.firedrill_set.insertOne(${json({ _id: 'owner', mark: permanent })})`,
  ]
  if (user === '') return lines
  return [
    ...lines,
    `target.createRole(${json({ role: 'firedrill', roles: [], privileges: [privilege] })})`,
    `db.getSiblingDB(${json(parameters['authSource'] ?? (path || 'admin'))}).grantRolesToUser(${json(user)}, ${json([{ role: 'firedrill', db: database }])})`,
  ]
}

function redis({ user }: DatabaseUrl): readonly string[] {
  const commands = '+info +select +set +mget +del +sadd +srem +smembers +@hash +multi +exec'
  return [
    '# firedrill creates only keys. Run this against every server, because ACLs are not replicated.',
    `redis-cli ACL SETUSER ${shellQuote(user || 'default')} ${user === '' ? '' : "'~firedrill:*' "}${commands}`,
  ]
}

function etcd({ user }: DatabaseUrl): readonly string[] {
  if (user === '') return ['# firedrill creates only keys, and the URL has no user, so nothing needs to be prepared.']
  return [
    '# firedrill creates only keys. Run this as root.',
    'etcdctl role add firedrill',
    'etcdctl role grant-permission firedrill --prefix readwrite firedrill/',
    `etcdctl user grant-role ${shellQuote(user)} firedrill`,
  ]
}

function kafka({ hosts, user, path }: DatabaseUrl): readonly string[] {
  const topic = shellQuote(path || 'firedrill')
  const server = `--bootstrap-server ${shellQuote(hosts.map(formatHost).join())}`
  const lines = [
    `# Run this as an administrator. Then end the URL's hosts with /${topic}.`,
    `kafka-topics.sh ${server} --create --topic ${topic} --partitions 1 --config cleanup.policy=delete --config retention.ms=604800000`,
  ]
  if (user === '') return lines
  return [
    ...lines,
    `kafka-acls.sh ${server} --add --allow-principal ${shellQuote(`User:${user}`)} --topic ${topic} --operation Describe --operation Read --operation Write`,
  ]
}

const products = { postgres, mysql, mongodb, 'mongodb+srv': mongodb, redis, 'redis+sentinel': redis, etcd, kafka }

/** @throws RangeError if the URL lacks a name that the statements need */
export function setupStatements(url: DatabaseUrl): string {
  return products[url.scheme](url).join('\n')
}
