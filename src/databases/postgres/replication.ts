// Streaming replication between two copies of a user's Postgres 13 or later. See "Log-Shipping Standby Servers" in its manual.
import type { DatabaseUrl } from '#schema/topology/database-url.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { shellQuote } from '#util/shell-quote.ts'
import type { ReplicaServer, Replication } from '../replication.ts'
import { listUnlogged } from './durability.ts'

/** Without a slot, the source must keep the WAL that is written while its copy starts. */
const keptWal = '1GB'
const promoteWithinS = 600

const variables = ({ user, password, hosts }: DatabaseUrl) => ({
  PGUSER: user || 'postgres',
  PGPASSWORD: password,
  PGPORT: `${hosts[0]!.port}`,
  PGCONNECT_TIMEOUT: '5',
})

/** Connects over TCP, to avoid the temporary, socket-only server with which the official image initializes its data. */
const psql = (database: string) => ['psql', '-qAtX', '--host=127.0.0.1', `--dbname=${database}`]

function query(server: ReplicaServer, ...statements: readonly string[]): Promise<string> {
  const commands = statements.map((statement) => `--command=${statement}`)
  return server.run(
    [...psql(server.url.path || 'postgres'), '--set=ON_ERROR_STOP=1', ...commands],
    variables(server.url),
  )
}

export const replication: Replication = {
  findObstacle(description) {
    if (/bitnami/i.test(description))
      return "Bitnami's image deletes standby.signal when it starts, so a copy would be a second primary. Use the official image"
    if (/patroni|spilo|repmgr/i.test(description)) return 'its cluster manager would control the replica'
    return undefined
  },
  dataFolder: {
    defaultPath: '/var/lib/postgresql/data',
    find: (server) => query(server, 'SHOW data_directory'),
    markAsReplica: 'rm -rf postmaster.pid pg_replslot/* && touch standby.signal',
  },
  dumps: {
    script: (_url, host) => `pg_dumpall --host=${shellQuote(host)} --clean --if-exists`,
    variables,
    async restore(server, file) {
      // Add WITH (FORCE) to each DROP DATABASE, because firedrill's role probe may be connected. The sed expression
      // skips the table data in COPY blocks.
      const dropByForce = String.raw`/^COPY .* FROM stdin;$/,/^\\\.$/! s/^\(DROP DATABASE .*\);$/\1 WITH (FORCE);/`
      const script = `test -s "$1" && sed "$2" "$1" | ${psql('postgres').join(' ')} 2>&1 >/dev/null`
      const output = await server.run(['sh', '-c', script, 'sh', file, dropByForce], variables(server.url))
      // The dump also drops and creates the role that loads it.
      const isHarmless = /current user cannot be dropped|role ".*" already exists/
      const error = output.split('\n').find((line) => line.includes('ERROR') && !isHarmless.test(line))
      if (error !== undefined) throw new EnvironmentError(`the dump could not be loaded: ${error}`)
    },
  },
  ping: (server) => query(server, 'SELECT 1'),
  async prepareSource(source) {
    // `trust` is safe, because the network on which a replica connects is shared only with the other region's stores.
    const allow = 'rule="host replication all all trust"; grep -qxF "$rule" "$1" || printf "\\n%s\\n" "$rule" >>"$1"'
    await source.run(['sh', '-c', allow, 'sh', await query(source, 'SHOW hba_file')])
    await query(source, `ALTER SYSTEM SET wal_keep_size = '${keptWal}'`, 'SELECT pg_reload_conf()', 'CHECKPOINT')
  },
  async follow(replica, { host, url }) {
    const { PGUSER: user, PGPORT: port } = variables(url)
    const setting = `ALTER SYSTEM SET primary_conninfo = $$host=${host} port=${port} user='${user}'$$`
    await query(replica, setting, 'SELECT pg_reload_conf()')
  },
  // Emit a WAL message and use its position. At a page boundary, the current insert position points past the header of
  // the next page, which a replica never reaches unless more WAL is written.
  mark: (source) => query(source, "SELECT pg_logical_emit_message(true, 'firedrill', '')"),
  hasApplied: async (replica, position) =>
    (await query(replica, `SELECT pg_last_wal_replay_lsn() >= '${position}'`)) === 't',
  refusesWrites: (replica) =>
    query(replica, 'SELECT pg_current_xact_id()').then(
      () => false,
      (error: unknown) => messageOf(error).includes('recovery'),
    ),
  listUnloggedTables: async (server) => (await query(server, listUnlogged)).split('\n').filter(Boolean),
  async promote(replica) {
    if ((await query(replica, `SELECT pg_promote(true, ${promoteWithinS})`)) !== 't')
      throw new EnvironmentError(`the promotion did not finish within ${promoteWithinS} s`)
  },
}
