// Streaming replication between two copies of a user's Postgres 13 or later. See "Log-Shipping Standby Servers" in its manual.
import type { DatabaseUrl } from '#schema/topology/database-url.ts'
import { messageOf } from '#util/errors.ts'
import { shellQuote } from '#util/shell-quote.ts'
import {
  commandOf,
  exportPassword,
  failUnless,
  type Login,
  missingRightError,
  type ReplicaServer,
  type Replication,
  scriptOf,
  waitForServer,
} from '../replication.ts'
import { listUnlogged } from './durability.ts'
import { otherDatabasesQuery } from './find-rows.ts'

/** Without a slot, the source must keep the WAL that is written while its copy starts. */
const keptWal = '1GB'
const promoteWithinS = 600
/** TCP avoids the temporary, socket-only server with which the official image initializes its data. */
export const ownHost = '127.0.0.1'

export const variables = ({ user, password, hosts, path }: DatabaseUrl) => ({
  PGDATABASE: path || 'postgres',
  PGUSER: user || 'postgres',
  PGPASSWORD: password,
  PGPORT: `${hosts[0]!.port}`,
  PGCONNECT_TIMEOUT: '5',
})

const linesOf = (output: string): readonly string[] => output.split('\n').filter(Boolean)

export function query(server: ReplicaServer, ...statements: readonly string[]): Promise<string> {
  const psql = ['psql', '-qAtX', `--host=${ownHost}`]
  const commands = statements.map((statement) => `--command=${statement}`)
  return server.run([...psql, '--set=ON_ERROR_STOP=1', ...commands], variables(server.url))
}

async function listUnloggedTables(server: ReplicaServer): Promise<readonly string[]> {
  async function listIn(database: string, qualifier: string): Promise<readonly string[]> {
    const names = await query({ ...server, url: { ...server.url, path: database } }, listUnlogged)
    return linesOf(names.replaceAll('"', '')).map((name) => qualifier + name)
  }
  const tables = [...(await listIn(server.url.path, ''))]
  for (const database of linesOf(await query(server, otherDatabasesQuery)))
    tables.push(...(await listIn(database, `${database}.`)))
  return tables
}

const listOwnPaths = [
  'SHOW data_directory',
  "SELECT current_setting('data_directory') || '/pg_wal'",
  'SELECT pg_tablespace_location(oid) FROM pg_tablespace',
  `SELECT trim(folder) || '/.s.PGSQL.' || current_setting('port') || '.lock'
    FROM unnest(string_to_array(current_setting('unix_socket_directories'), ',')) AS folder`,
  'SHOW external_pid_file',
]

const exportLogin = (login: Login, host = ownHost): readonly string[] => [
  `export PGHOST=${shellQuote(host)} PGPORT=${login.port} PGUSER=${shellQuote(login.user || 'postgres')}`,
  ...exportPassword(login, 'PGPASSWORD'),
]

const dumpTo = (file: string): string => `pg_dumpall --clean --if-exists --file=${shellQuote(file)}`

/** Some images, such as Supabase's, take the superuser's rights from `postgres`. */
async function requireSuperuser(server: ReplicaServer): Promise<void> {
  const account = variables(server.url).PGUSER
  const listSuperusers = 'SELECT rolname FROM pg_roles WHERE rolsuper AND rolcanlogin ORDER BY oid'
  const [isSuperuser, ...superusers] = (await query(server, 'SHOW is_superuser', listSuperusers)).split('\n')
  if (isSuperuser === 'on') return
  throw missingRightError(server, {
    account,
    problem: 'is not a superuser',
    login: `${encodeURIComponent(superusers[0] ?? 'USER')}:\${PASSWORD}`,
    detail: `superusers: ${superusers.join(', ') || 'none'}`,
  })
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
  listOwnPaths: async (server) => linesOf(await query(server, ...listOwnPaths)),
  dumps: {
    checkRights: requireSuperuser,
    script: (login, file) => scriptOf(...exportLogin(login, login.host), `PGCONNECT_TIMEOUT=5 ${dumpTo(file)}`),
    restoration: (login, file) =>
      commandOf(
        [
          ...exportLogin(login),
          `dump=${shellQuote(file)}`,
          ...failUnless(`tail "$dump" | grep -q 'cluster dump complete'`, 'The dump is incomplete'),
          ...waitForServer('pg_isready -q'),
          '# The image may have created templates, which could not be dropped.',
          'psql -qX -d postgres -c "UPDATE pg_database SET datistemplate = false',
          `  WHERE datistemplate AND datallowconn AND datname <> 'template1'"`,
          '# Keep the roles that the image has created, and disconnect other clients.',
          "if_missing='DO $do$ BEGIN & EXCEPTION WHEN duplicate_object THEN END $do$;'",
          String.raw`sed -E -e '/^COPY .* FROM stdin;$/,/^\\\.$/b' ` + '\\',
          String.raw`  -e '1,/^\\connect /{' -e '/^DROP ROLE /d' ` + '\\',
          String.raw`  -e "s/^CREATE ROLE .*/$if_missing/" -e '}' ` + '\\',
          String.raw`  -e 's/^(DROP DATABASE .*);$/\1 WITH (FORCE);/' "$dump" |`,
          '  psql -qX -d postgres -v ON_ERROR_STOP=1 >/dev/null',
        ],
        'The dump is loaded',
      ),
  },
  ping: (server) => query(server, 'SELECT 1'),
  async prepareSource(source) {
    await requireSuperuser(source)
    // `trust` is safe, because the network on which a replica connects is shared only with the other region's stores.
    const allow = 'rule="host replication all all trust"; grep -qxF "$rule" "$1" || printf "\\n%s\\n" "$rule" >>"$1"'
    await source.run(['sh', '-c', allow, 'sh', await query(source, 'SHOW hba_file')])
    const keepWal = [`ALTER SYSTEM SET wal_keep_size = '${keptWal}'`, 'SELECT pg_reload_conf()']
    // A new replica receives its current segment of the WAL from the beginning, so that should be nearly empty.
    await query(source, ...keepWal, 'SELECT pg_switch_wal()', 'CHECKPOINT')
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
  listUnloggedTables,
  promotion: (login) =>
    commandOf(
      [
        ...exportLogin(login),
        `export PGDATABASE=${shellQuote(login.database || 'postgres')}`,
        '# Postgres first replays all the WAL that it has received.',
        `promoted=$(psql -AtX -c 'SELECT pg_promote(wait_seconds => ${promoteWithinS})')`,
        ...failUnless('[ "$promoted" = t ]', 'The server is still in recovery'),
      ],
      'The server is the primary',
    ),
  salvage: (login, file) => scriptOf(...exportLogin(login), dumpTo(file)),
}
