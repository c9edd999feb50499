// A killed server's files stay in the kernel's cache, so `innodb_flush_log_at_trx_commit=2` and `sync_binlog=0` lose
// nothing until the host fails. Source: "InnoDB Startup Options and System Variables" in the MySQL manual.
import type { Durability, LossySetting } from '#schema/faults/crash.ts'
import { quoted } from './demotion.ts'

export const listMemoryTables = `SELECT CONCAT(${quoted('table_schema')}, '.', ${quoted('table_name')})
  FROM information_schema.tables WHERE engine = 'MEMORY' AND table_type = 'BASE TABLE'`

export async function readDurability(select: (query: string) => Promise<readonly string[]>): Promise<Durability> {
  const lossySettings: LossySetting[] = []
  if ((await select('SELECT CONCAT(@@innodb_flush_log_at_trx_commit)'))[0] === '0')
    lossySettings.push({
      setting: 'innodb_flush_log_at_trx_commit = 0',
      consequence: 'writes its log only once a second',
      remedy: 'Set innodb_flush_log_at_trx_commit = 1, which makes each commit wait for the disk.',
    })
  const tables = await select(listMemoryTables)
  if (tables.length > 0)
    lossySettings.push({
      setting: `MEMORY tables (${tables.join(', ')})`,
      consequence: 'empties those tables at each start',
      remedy: 'Run ALTER TABLE ... ENGINE = InnoDB, which blocks writes to the table while it copies it.',
    })
  return { lossySettings, dataFolder: (await select('SELECT @@datadir'))[0] }
}
