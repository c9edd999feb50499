// The statements that create firedrill's own tables.
import type { DatabaseUrl } from '#schema/topology/database-url.ts'
import { type OwnershipMark, ownershipMarks, rowPrivileges, type TableName, tableNames } from '#schema/load/tables.ts'

export const postgresColumns: Readonly<Record<TableName, string>> = {
  firedrill_set: 'key text PRIMARY KEY, value integer',
  firedrill_items: 'key text, id bigint, value bigint, previous bigint, PRIMARY KEY (key, id)',
}

/** Permanent tables in Postgres have their own schema by default, which no publication of another schema includes. */
export const ownSchema = 'firedrill'

/** Quotes a Postgres identifier. The schemas `public` and `firedrill` need no quotes. */
export function quoteIdentifier(name: string): string {
  if (name === 'public' || name === ownSchema) return name
  return `"${name.replaceAll('"', '""')}"`
}

/** The statements that create a table on an external Postgres server. */
export function createPostgresTable(schema: string, name: TableName, mark: OwnershipMark): readonly string[] {
  const table = `${quoteIdentifier(schema)}.${name}`
  // A vacuum, and above all its truncation, can cancel queries on a standby ("Handling Query Conflicts" in the manual).
  return [
    `CREATE TABLE ${table} (${postgresColumns[name]}) WITH (autovacuum_enabled = off, vacuum_truncate = off)`,
    `COMMENT ON TABLE ${table} IS '${mark}'`,
  ]
}

export function setupStatements({ user, path, parameters: { schema = ownSchema } }: DatabaseUrl): readonly string[] {
  const account = quoteIdentifier(user || 'postgres')
  const namespace = quoteIdentifier(schema)
  const statements = [
    'BEGIN',
    `CREATE SCHEMA IF NOT EXISTS ${namespace}`,
    `GRANT USAGE ON SCHEMA ${namespace} TO ${account}`,
    ...tableNames.flatMap((table) => [
      ...createPostgresTable(schema, table, ownershipMarks.permanent),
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
