// Moves the AUTO_INCREMENT counters of a MySQL or MariaDB database apart.
import { counterDistance, type SpreadCounters } from '../counters.ts'
import { query } from './replication.ts'

const quoted = (column: string): string => `CONCAT('\`', REPLACE(${column}, '\`', '\`\`'), '\`')`

/** The names are hexadecimal, because the client's output has one line for each column. */
const listTables = `SET group_concat_max_len = 1000000;
  SELECT GROUP_CONCAT(HEX(CONCAT(${quoted('table_schema')}, '.', ${quoted('table_name')}))) AS names
  FROM information_schema.columns
  WHERE extra LIKE '%auto_increment%' AND data_type IN ('int', 'bigint')
    AND table_schema NOT IN ('mysql', 'sys', 'performance_schema')`

export const spreadCounters: SpreadCounters = async (server) => {
  const { names = 'NULL' } = await query(server, listTables)
  if (names === 'NULL') return
  // The server ignores a value below the highest ID, as in a table that a large setup has filled.
  const statements = names.split(',').map((hex, index) => {
    return `ALTER TABLE ${Buffer.from(hex, 'hex').toString()} AUTO_INCREMENT = ${counterDistance * (index + 1)}`
  })
  await query(server, ...statements)
}
