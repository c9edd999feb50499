// GTID replication between two copies of a user's MariaDB 10.3, MySQL 5.7 or later.
import type { DatabaseUrl } from '#schema/topology/database-url.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { shellQuote } from '#util/shell-quote.ts'
import type { ReplicaServer, Replication } from '../replication.ts'

/**
 * A dedicated account for replication, which cannot change the app's data. The administrator's account is not used,
 * because its password may exceed the length that CHANGE MASTER accepts.
 */
const account = { user: 'firedrill_replica', password: 'Only-in-a-drill-1' }
/** A database that never exists. Dropping it is still a logged write. */
const markerDatabase = 'firedrill_marker'
const dropMarker = `DROP DATABASE IF EXISTS ${markerDatabase}`
const promoteWithinS = 600
/** No error, or a connection error, after which a replica tries again. */
const transientErrors = ['0', '2002', '2003', '2005', '2006', '2013']

/**
 * Returns a shell expression that selects MariaDB's client program if it is installed, and otherwise MySQL's. Since
 * version 11, MariaDB's image lacks the `mysql*` names, and its clients by default refuse a server without TLS.
 */
function program(mariadb: string, mysql: string): string {
  const own = `${mariadb} --no-defaults --skip-ssl-verify-server-cert`
  return `$(command -v ${mariadb} >/dev/null && echo ${own} || echo ${mysql} --no-defaults)`
}

const login = ({ user, hosts }: DatabaseUrl, host: string): string =>
  [`--host=${host}`, `--port=${hosts[0]!.port}`, `--user=${user || 'root'}`].map(shellQuote).join(' ')
const variables = ({ password }: DatabaseUrl) => ({ MYSQL_PWD: password })

/**
 * The client's command line. It uses TCP, so that it cannot reach the temporary, socket-only server with which the
 * official images initialize their data. It uses the host name, because other accounts may apply to 127.0.0.1.
 */
const client = (url: DatabaseUrl, host: string): string =>
  `${program('mariadb', 'mysql')} ${login(url, host)} --connect-timeout=5 --init-command='SET autocommit = 1' --batch`

/** Returns the columns of all results by name. Each result has at most one row. */
async function query(server: ReplicaServer, ...statements: readonly string[]): Promise<Record<string, string>> {
  const argv = ['sh', '-c', `${client(server.url, server.host)} --vertical --execute="$1"`, 'sh', statements.join('; ')]
  // MySQL breaks a set of GTIDs into lines.
  const output = (await server.run(argv, variables(server.url))).replaceAll(',\n', ',')
  return Object.fromEntries(Array.from(output.matchAll(/^ *(\w+): ?(.*)$/gm), ([, name, value]) => [name, value]))
}

/**
 * Returns a `run` function that works with every version. Callers use the old terms (MASTER, SLAVE), which it
 * translates to SOURCE and REPLICA where needed. MySQL 8.4 has only the new terms, and MariaDB lacks some of them.
 */
async function connect(server: ReplicaServer) {
  const { version = '' } = await query(server, 'SELECT @@version AS version')
  const isMariadb = version.includes('MariaDB')
  const hasNewTerms = !isMariadb && version.localeCompare('8.0.23', 'en', { numeric: true }) >= 0
  const rename = (statement: string): string =>
    statement
      .replace('CHANGE MASTER', 'CHANGE REPLICATION SOURCE')
      .replaceAll('MASTER', 'SOURCE')
      .replace('SLAVE', 'REPLICA')
  async function run(...statements: readonly string[]): Promise<Record<string, string>> {
    const columns = Object.entries(await query(server, ...(hasNewTerms ? statements.map(rename) : statements)))
    return Object.fromEntries(columns.map(([name, value]) => [name.replace(/^Replica_/, 'Slave_'), value]))
  }
  return { isMariadb, version, run }
}

/** An SQL condition that is true once the replica has applied `position`. In MySQL, a timeout of 0 waits forever. */
const waitFor = (isMariadb: boolean, position: string, timeoutS: number): string =>
  `${isMariadb ? 'MASTER_GTID_WAIT' : 'WAIT_FOR_EXECUTED_GTID_SET'}('${position}', ${timeoutS}) = 0`

/**
 * Reads the replica's status, and whether it has accepted writes of its own. `follow` empties MariaDB's binary log, so
 * any entry with the server's own ID is such a write. Only MariaDB executes the part in the SQL comment.
 */
const readStatus = [
  'SHOW SLAVE STATUS',
  `SELECT /*M! @@gtid_binlog_state REGEXP CONCAT('-', @@server_id, '-') OR */ 0 AS hasDiverged`,
]

/** @throws EnvironmentError if the replica cannot apply the source's writes, or has writes of its own */
function checkStatus({ host }: ReplicaServer, status: Readonly<Record<string, string>>): void {
  if (status['hasDiverged'] === '1')
    throw new EnvironmentError(
      `${host} accepted writes as a replica, because read_only does not bind an administrator in MariaDB. Give the app an account without SUPER and READ_ONLY ADMIN, or use the pattern pilot-light`,
    )
  if (status['Slave_SQL_Running'] !== 'Yes')
    throw new EnvironmentError(`${host} has stopped applying the log. ${status['Last_SQL_Error'] ?? ''}`.trim())
}

export const replication: Replication = {
  findObstacle(description) {
    if (/bitnami/i.test(description))
      return "Bitnami's image reconfigures the replication when it starts. Use the official image"
    if (/galera|wsrep[-_](on\W+(on|1)|cluster)|xtradb-cluster|group.replication|mysql-cluster/i.test(description))
      return 'a copy would join its cluster. Use a single server of the official image'
    if (/^(MARIADB|MYSQL)_MASTER_HOST=./m.test(description)) return 'it is a replica itself'
    return undefined
  },
  options: {
    program: /mariadbd|mysqld/,
    always: (_url, serverId) => [
      `--server-id=${serverId}`,
      '--log-bin=binlog',
      '--relay-log=relay',
      '--loose-binlog-format=ROW',
      // Without this option, enabling the binary log would keep the app from creating triggers and functions.
      '--loose-log-bin-trust-function-creators',
      '--loose-gtid-mode=ON',
      '--loose-enforce-gtid-consistency=ON',
    ],
    asReplica: () => ['--read-only', '--loose-super-read-only'],
  },
  dataFolder: {
    defaultPath: '/var/lib/mysql',
    find: async (server) => (await query(server, 'SELECT @@datadir AS folder'))['folder']!.replace(/\/$/, ''),
    // The file auto.cnf has MySQL's server UUID, which the replica must not share.
    markAsReplica: 'rm -f auto.cnf',
  },
  dumps: {
    // Omit the system databases. The new server creates its own accounts, and restoring the system tables would
    // overwrite the accounts that its health check uses.
    script(url, host) {
      const list = `SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`
      const options = '--single-transaction --routines --events --hex-blob --add-drop-database --databases'
      const dump = `${program('mariadb-dump', 'mysqldump')} ${login(url, host)} --loose-set-gtid-purged=OFF ${options}`
      return `${client(url, host)} --skip-column-names --execute="${list}" | tr '\\n' '\\0' | xargs -0 ${dump}`
    },
    variables,
    async restore(server, file) {
      await server.run(['sh', '-c', `${client(server.url, server.host)} <"$1"`, 'sh', file], variables(server.url))
    },
  },
  ping: (server) => query(server, 'SELECT 1'),
  async prepareSource(source) {
    const { user, password } = account
    const { isLogging } = await query(
      source,
      'SET sql_log_bin = 0',
      `CREATE USER IF NOT EXISTS ${user} IDENTIFIED BY '${password}'`,
      `GRANT REPLICATION SLAVE ON *.* TO ${user}`,
      `GRANT DROP ON ${markerDatabase}.* TO ${user}`,
      // If this setting were 0, a copy of the data folder would have transactions in its binary log that its tables
      // lack.
      'SET GLOBAL innodb_flush_log_at_trx_commit = IF(@@innodb_flush_log_at_trx_commit = 1, 1, 2)',
      'FLUSH LOCAL ENGINE LOGS',
      'SELECT @@log_bin AS isLogging',
    ).catch((error: unknown) => {
      const [denial] = /(Access|command) denied.*/.exec(messageOf(error)) ?? []
      if (denial === undefined) throw error
      throw new EnvironmentError(
        `a replica needs an administrator in the "url" of its database, such as mysql://root:\${FIREDRILL_ADMIN_PASSWORD}@HOST/DATABASE. The server answered: ${denial}`,
      )
    })
    if (isLogging !== '1')
      throw new EnvironmentError(
        `${source.host} has no binary log, because its entrypoint or command drops further arguments. Pass them to the server, as the official image does`,
      )
  },
  async follow(replica, { host, url }) {
    const { isMariadb, version, run } = await connect(replica)
    const { needsTls } = await run(
      'SELECT /*M!100502 @@require_secure_transport OR */ /*!50708 @@require_secure_transport OR */ 0 AS needsTls',
    )
    const settings = [
      `MASTER_HOST = '${host}', MASTER_PORT = ${url.hosts[0]!.port}, MASTER_CONNECT_RETRY = 1`,
      `MASTER_USER = '${account.user}', MASTER_PASSWORD = '${account.password}'`,
      `MASTER_SSL = ${needsTls}, MASTER_SSL_VERIFY_SERVER_CERT = 0`,
    ]
    if (isMariadb) {
      // The server began the current binary log after its crash recovery, so the start of that file is the position of
      // the copied data. The current position may be later, because an init file may have written since.
      const { File: file } = await run('SHOW MASTER STATUS')
      const position = `SET @copied = BINLOG_GTID_POS('${file}', 4)`
      await run(position, 'RESET MASTER', 'SET GLOBAL gtid_slave_pos = @copied')
      settings.push('MASTER_USE_GTID = slave_pos')
    } else settings.push('MASTER_AUTO_POSITION = 1, MASTER_RETRY_COUNT = 86400')
    if (!isMariadb && !version.startsWith('5.')) settings.push('GET_MASTER_PUBLIC_KEY = 1')
    await run(`CHANGE MASTER TO ${settings.join(', ')}`, 'START SLAVE')
  },
  async mark(source) {
    const { isMariadb, run } = await connect(source)
    const variable = isMariadb ? '@@gtid_binlog_pos' : '@@global.gtid_executed'
    return (await run(dropMarker, `SELECT ${variable} AS position`))['position']!
  },
  async hasApplied(replica, position) {
    const { isMariadb, run } = await connect(replica)
    const status = await run(`SELECT ${waitFor(isMariadb, position, 1)} AS hasApplied`, ...readStatus)
    checkStatus(replica, status)
    if (!transientErrors.includes(status['Last_IO_Errno']!))
      throw new EnvironmentError(`${replica.host} cannot receive the log. ${status['Last_IO_Error']}`)
    return status['hasApplied'] === '1'
  },
  refusesWrites: (replica) =>
    query({ ...replica, url: { ...replica.url, ...account } }, dropMarker).then(
      () => false,
      (error: unknown) => messageOf(error).includes('read-only'),
    ),
  async promote(replica) {
    const { isMariadb, run } = await connect(replica)
    // Stopping both threads would discard the part of the relay log that is not yet applied.
    let status = await run('STOP SLAVE IO_THREAD', ...readStatus)
    const received = status[isMariadb ? 'Gtid_IO_Pos' : 'Retrieved_Gtid_Set']!
    for (let waitedS = 0; status['hasApplied'] !== '1'; waitedS++) {
      if (waitedS === promoteWithinS)
        throw new EnvironmentError(`the promotion did not finish within ${promoteWithinS} s`)
      status = await run(`SELECT ${waitFor(isMariadb, received, 1)} AS hasApplied`, ...readStatus)
      checkStatus(replica, status)
    }
    await run('STOP SLAVE', 'RESET SLAVE ALL', 'SET GLOBAL read_only = 0')
  },
}
