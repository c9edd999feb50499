// The statements that create firedrill's own tables.
import type { DatabaseUrl } from '#schema/topology/database-url.ts'
import { type OwnershipMark, ownershipMarks, rowPrivileges, type TableName, tableNames } from '#schema/load/tables.ts'

export const mysqlColumns: Readonly<Record<TableName, string>> = {
  firedrill_set: '`key` varbinary(255) PRIMARY KEY, value integer',
  firedrill_items: '`key` varbinary(255), id bigint DEFAULT 0, value bigint, previous bigint, PRIMARY KEY (`key`, id)',
}

/** The statement that creates a table on an external MySQL server. Clusters replicate only InnoDB. */
export function createMysqlTable(name: TableName, mark: OwnershipMark): string {
  return `CREATE TABLE IF NOT EXISTS ${name} (${mysqlColumns[name]}) ENGINE InnoDB COMMENT '${mark}'`
}

export function setupStatements({ user, path }: DatabaseUrl): readonly string[] {
  if (path === '') throw new RangeError('the URL has no database; write mysql://HOST/DATABASE')
  const quote = (name: string): string => `\`${name.replaceAll('`', '``')}\``
  const account = `${quote(user || 'root')}@\`%\``
  const statements = [
    `USE ${quote(path)}`,
    ...tableNames.flatMap((table) => [
      createMysqlTable(table, ownershipMarks.permanent),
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
