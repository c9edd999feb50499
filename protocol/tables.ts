// firedrill's own tables in SQL databases. Keys are rows of firedrill_set, and items are rows of firedrill_items.

export const tableNames = ['firedrill_set', 'firedrill_items'] as const
export type TableName = (typeof tableNames)[number]

export const rowPrivileges: Readonly<Record<TableName, readonly string[]>> = {
  firedrill_set: ['SELECT', 'INSERT', 'DELETE'],
  firedrill_items: ['SELECT', 'INSERT', 'UPDATE', 'DELETE'],
}

export const postgresColumns: Readonly<Record<TableName, string>> = {
  firedrill_set: 'key text PRIMARY KEY, value integer',
  firedrill_items: 'key text, id bigint, value bigint, previous bigint, PRIMARY KEY (key, id)',
}

export const mysqlColumns: Readonly<Record<TableName, string>> = {
  firedrill_set: '`key` varbinary(255) PRIMARY KEY, value integer',
  firedrill_items: '`key` varbinary(255), id bigint DEFAULT 0, value bigint, previous bigint, PRIMARY KEY (`key`, id)',
}

/** The comment of a table on an external system. firedrill creates `temporary` ones, and administrators the others. */
export const ownershipMarks = { temporary: 'firedrill: temporary', permanent: 'firedrill: permanent' } as const
export type OwnershipMark = (typeof ownershipMarks)[keyof typeof ownershipMarks]

/** Permanent tables in Postgres have their own schema by default, which no publication of another schema includes. */
export const ownSchema = 'firedrill'

/** Quotes a name for Postgres, unless it is one of the usual schemas. */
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

/** The statement that creates a table on an external MySQL server. Clusters replicate only InnoDB. */
export function createMysqlTable(name: TableName, mark: OwnershipMark): string {
  return `CREATE TABLE IF NOT EXISTS ${name} (${mysqlColumns[name]}) ENGINE InnoDB COMMENT '${mark}'`
}
