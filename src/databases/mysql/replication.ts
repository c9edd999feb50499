// GTID replication between two copies of a user's MariaDB 10.5, MySQL 8.0.23 or later.
import { posix } from 'node:path'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { shellQuote } from '#util/shell-quote.ts'
import {
  clearReplicaOptions,
  commandOf,
  exportPassword,
  failUnless,
  type Login,
  loginOf,
  missingRightError,
  passwordVariable,
  type ReplicaServer,
  type Replication,
  scriptOf,
  waitForServer,
} from '../replication.ts'

/**
 * A dedicated account for replication, which cannot change the app's data. The administrator's account is not used,
 * because its password may exceed the length that CHANGE MASTER accepts.
 */
export const account = { user: 'firedrill_replica', password: 'Only-in-a-drill-1' }
/** A database that never exists. Dropping it is still a logged write. */
const markerDatabase = 'firedrill_marker'
const dropMarker = `DROP DATABASE IF EXISTS ${markerDatabase}`
/** The first versions with the terms SOURCE and REPLICA. MySQL 8.4 has no others. */
const minVersions = { MariaDB: '10.5.2', MySQL: '8.0.23' }
const promoteWithinS = 600
/** No error, or a connection error, after which a replica tries again. */
const transientErrors = ['0', '2002', '2003', '2005', '2006', '2013']

/**
 * The lines that set a variable to MariaDB's program if it is installed, and otherwise to MySQL's. Since version 11,
 * MariaDB's image lacks the `mysql*` names, and its clients by default refuse a server without TLS.
 */
const chooseProgram = (variable: string, mariadb: string, mysql: string): readonly string[] => [
  `${variable}='${mariadb} --no-defaults --skip-ssl-verify-server-cert'`,
  `command -v ${mariadb} >/dev/null || ${variable}='${mysql} --no-defaults'`,
]

/**
 * The options use TCP, to avoid the temporary, socket-only server with which the official images initialize their data.
 * They use the host name, because other accounts may apply to 127.0.0.1.
 */
const loginOptions = ({ host, port, user }: Login): string =>
  `-h ${shellQuote(host)} -P ${port} -u ${shellQuote(user || 'root')}`

/** The lines that define the shell function `sql`. */
export const defineClient = (login: Login): readonly string[] => [
  ...exportPassword(login, 'MYSQL_PWD'),
  ...chooseProgram('client', 'mariadb', 'mysql'),
  `sql() { $client ${loginOptions(login)} "$@"; }`,
]

const withAutocommit = "--init-command='SET autocommit = 1'"

/** Returns the columns of all results by name. Each result has at most one row. */
export async function query(
  { url, host, run }: ReplicaServer,
  ...statements: readonly string[]
): Promise<Record<string, string>> {
  const script = scriptOf(...defineClient(loginOf(url, host)), `sql --connect-timeout=5 ${withAutocommit} -BE -e "$1"`)
  const output = await run(['sh', '-c', script, 'sh', statements.join('; ')], { [passwordVariable]: url.password })
  // MySQL breaks a set of GTIDs into lines.
  const columns = output.replaceAll(',\n', ',').matchAll(/^ *(\w+): ?(.*)$/gm)
  return Object.fromEntries(Array.from(columns, ([, name, value]) => [name, value]))
}

/** Like `query`. @throws EnvironmentError that names the account if the server denies a statement */
async function administer(server: ReplicaServer, ...statements: readonly string[]): ReturnType<typeof query> {
  try {
    return await query(server, ...statements)
  } catch (error) {
    const [denial] = /(Access|\w+ command) denied[^›\n]*/.exec(messageOf(error)) ?? []
    if (denial === undefined) throw error
    throw missingRightError(server, {
      account: server.url.user || 'root',
      problem: 'lacks a privilege',
      login: 'root:${FIREDRILL_ADMIN_PASSWORD}',
      detail: denial,
    })
  }
}

/** @throws EnvironmentError if the server is too old */
async function identify(server: ReplicaServer): Promise<keyof typeof minVersions> {
  const { version = '' } = await query(server, 'SELECT @@version AS version')
  const product = version.includes('MariaDB') ? 'MariaDB' : 'MySQL'
  if (version.localeCompare(minVersions[product], 'en', { numeric: true }) < 0)
    throw new EnvironmentError(
      `a replica needs ${product} ${minVersions[product]} or later, but ${server.host} runs ${version}. Use a newer image`,
    )
  return product
}

/** The function that waits for a set of GTIDs, and then returns 0. MariaDB skips a comment for MySQL 5.7 or later. */
const gtidWait = '/*M! MASTER_GTID_WAIT */ /*!80023 WAIT_FOR_EXECUTED_GTID_SET */'

/**
 * Selects whether a replica has accepted writes of its own. `follow` empties MariaDB's binary log, so any entry with
 * the server's own ID is such a write. MySQL skips the comment, and prevents such writes with `super_read_only`.
 */
const selectDiverged = "SELECT 0 /*M! OR @@gtid_binlog_state LIKE CONCAT('%-', @@server_id, '-%') */"

/**
 * The lines that print a dump of the app's databases. Restoring the system tables would overwrite the accounts that a new
 * server's health check uses.
 */
const dumpDatabases = (login: Login): readonly string[] => [
  ...chooseProgram('dump', 'mariadb-dump', 'mysqldump'),
  "sql --connect-timeout=5 -Ne 'SHOW DATABASES' |",
  `  grep -vxE 'mysql|sys|(information|performance)_schema' |`,
  String.raw`  tr '\n' '\0' | xargs -0 $dump ${loginOptions(login)} ` + '\\',
  '  --loose-set-gtid-purged=OFF --single-transaction --routines --events --hex-blob \\',
  '  --add-drop-database --databases',
]

/**
 * Begins each line of a dump that restores an account or a grant. They are comments, because they need a pass of their
 * own that tolerates errors: a server keeps the grants on a dropped table, but refuses to make them again.
 */
const accountPrefix = '-- Account: '

/**
 * The lines that print the accounts, roles and grants, except those that an installation creates for itself. A role of
 * MariaDB has no host, and is granted to its creator. A role of MySQL is a locked account, which others may refer to.
 */
const dumpAccounts: readonly string[] = [
  `own='healthcheck|debian-sys-maint|${account.user}|(mysql|mariadb)[.].*'`,
  `accounts="FROM mysql.user WHERE host <> @@hostname AND user NOT RLIKE '^($own)\\$'"`,
  `roles="$accounts AND host = '' AND user <> 'PUBLIC'"`,
  `name="QUOTE(user), IF(host = '', '', CONCAT('@', QUOTE(host)))"`,
  "sql --connect-timeout=5 -e 'DO 1'",
  '{',
  `  sql -Nre "SELECT CONCAT('CREATE ROLE IF NOT EXISTS ', $name) $roles"`,
  `  sql -Nre "SELECT 'SET @a = 0 /*!80017 , print_identified_with_as_hex = 1 */;';`,
  `    SELECT CONCAT('SHOW CREATE USER ', $name, ';') $accounts AND host <> ''`,
  '      /*!80017 ORDER BY account_locked DESC */;',
  `    SELECT CONCAT('SHOW GRANTS FOR ', $name, ';') $accounts" | sql -Nr --force`,
  `  sql -Nre "/*M! SELECT CONCAT('REVOKE ', $name, ' FROM CURRENT_USER') $roles`,
  '    AND user NOT IN (SELECT role FROM mysql.roles_mapping',
  `      WHERE CONCAT(user, '@', host) = CURRENT_USER()) */ /*!80017 DO 0 */"`,
  String.raw`} | sed -E 's/^CREATE USER (.*)/CREATE USER IF NOT EXISTS \1; ALTER USER \1/' |`,
  `  sed 's/.*/${accountPrefix}&;/'`,
]

/** Redirects the output of the last of these lines. */
const withOutput = (lines: readonly string[], redirection: string): string => `${lines.join('\n')} ${redirection}`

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
  async listOwnPaths(server) {
    const statement = `SELECT @@log_bin_basename AS binlog, @@relay_log_basename AS relay, @@socket AS socket,
      @@datadir AS data, @@innodb_data_home_dir AS tablespace, @@innodb_log_group_home_dir AS redo,
      @@innodb_undo_directory AS undo_logs, @@pid_file AS pid`
    const { binlog = '', relay = '', socket = '', ...others } = await query(server, statement)
    const locks = [`${socket}.lock`, posix.join(posix.dirname(socket), 'mysqlx.sock.lock')]
    return [...Object.values(others), posix.dirname(binlog), posix.dirname(relay), ...locks]
  },
  dumps: {
    async checkRights(source) {
      // A restore drops and creates databases, which an app's account may do only with its own.
      await administer(source, dropMarker)
    },
    script: (login, file) =>
      scriptOf(
        ...defineClient(login),
        withOutput(dumpAccounts, `>${shellQuote(file)}`),
        withOutput(dumpDatabases(login), `>>${shellQuote(file)}`),
      ),
    restoration: (login, file) =>
      commandOf(
        [
          ...defineClient(login),
          `dump=${shellQuote(file)}`,
          ...failUnless(`tail "$dump" | grep -q '^-- Dump completed'`, 'The dump is incomplete'),
          ...waitForServer("sql -e 'DO 1' 2>/dev/null"),
          `sql ${withAutocommit} <"$dump"`,
          '# Restore the accounts. A grant fails if its table no longer exists.',
          `sed -n 's/^${accountPrefix}//p' "$dump" | sql --force || :`,
        ],
        'The dump is loaded',
      ),
  },
  ping: (server) => query(server, 'SELECT 1'),
  async prepareSource(source) {
    await identify(source)
    const { user, password } = account
    const { isLogging } = await administer(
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
    )
    if (isLogging !== '1')
      throw new EnvironmentError(
        `${source.host} has no binary log, because its entrypoint or command drops further arguments. Pass them to the server, as the official image does`,
      )
  },
  async follow(replica, { host, url }) {
    const { needsTls } = await query(replica, 'SELECT @@require_secure_transport AS needsTls')
    const settings = [
      `HOST = '${host}'`,
      `PORT = ${url.hosts[0]!.port}`,
      `USER = '${account.user}'`,
      `PASSWORD = '${account.password}'`,
      'CONNECT_RETRY = 1',
      `SSL = ${needsTls}`,
      'SSL_VERIFY_SERVER_CERT = 0',
    ]
    const settingsOf = (prefix: string): string => settings.map((setting) => `${prefix}_${setting}`).join(', ')
    if ((await identify(replica)) === 'MySQL') {
      const own = 'SOURCE_AUTO_POSITION = 1, SOURCE_RETRY_COUNT = 86400, GET_SOURCE_PUBLIC_KEY = 1'
      await query(replica, `CHANGE REPLICATION SOURCE TO ${settingsOf('SOURCE')}, ${own}`, 'START REPLICA')
      return
    }
    // The server began the current binary log after its crash recovery, so the start of that file is the position of
    // the copied data. The current position may be later, because an init file may have written since.
    const { File: file } = await query(replica, 'SHOW MASTER STATUS')
    await query(
      replica,
      `SET @copied = BINLOG_GTID_POS('${file}', 4)`,
      'RESET MASTER',
      'SET GLOBAL gtid_slave_pos = @copied',
      `CHANGE MASTER TO ${settingsOf('MASTER')}, MASTER_USE_GTID = slave_pos`,
      'START REPLICA',
    )
  },
  async mark(source) {
    const select = 'SELECT /*M! @@gtid_binlog_pos */ /*!80023 @@global.gtid_executed */ AS position'
    return (await query(source, dropMarker, select))['position']!
  },
  async hasApplied(replica, position) {
    const { host } = replica
    const wait = `SELECT ${gtidWait} ('${position}', 1) = 0 AS hasApplied`
    const status = await query(replica, wait, 'SHOW REPLICA STATUS', `${selectDiverged} AS hasDiverged`)
    if (status['hasDiverged'] === '1')
      throw new EnvironmentError(
        `${host} accepted writes as a replica, because read_only does not bind an administrator in MariaDB. Give the app an account without SUPER and READ_ONLY ADMIN, or use the pattern pilot-light`,
      )
    if ((status['Replica_SQL_Running'] ?? status['Slave_SQL_Running']) !== 'Yes')
      throw new EnvironmentError(`${host} has stopped applying the log. ${status['Last_SQL_Error'] ?? ''}`.trim())
    if (!transientErrors.includes(status['Last_IO_Errno']!))
      throw new EnvironmentError(`${host} cannot receive the log. ${status['Last_IO_Error']}`)
    return status['hasApplied'] === '1'
  },
  refusesWrites: (replica) =>
    query({ ...replica, url: { ...replica.url, ...account } }, dropMarker).then(
      () => false,
      (error: unknown) => messageOf(error).includes('read-only'),
    ),
  async readLink(server) {
    const status = await query(server, 'SHOW REPLICA STATUS')
    const receiver = status['Replica_IO_Running'] ?? status['Slave_IO_Running']
    if (receiver === undefined) return 'none'
    return receiver === 'No' ? 'stopped' : 'running'
  },
  promotion: (login) =>
    commandOf(
      [
        ...defineClient(login),
        '# Refuse errant transactions. In MariaDB, read_only does not bind an administrator.',
        'errant=$(sql -Ne \\',
        `  "${selectDiverged}")`,
        ...failUnless('[ "$errant" = 0 ]', 'The server accepted writes as a replica'),
        '# Stop only the receiver, and wait until the whole relay log is applied.',
        "status=$(sql -Ee 'STOP REPLICA IO_THREAD; SHOW REPLICA STATUS')",
        ...failUnless(
          `echo "$status" | grep -q '_SQL_Running: Yes'`,
          'The server applies no log. See SHOW REPLICA STATUS',
        ),
        String.raw`received=$(echo "$status" | tr -d '\n' |`,
        "  grep -oE '(Gtid_IO_Pos|Retrieved_Gtid_Set): [^ ]*')",
        `gtids=$(echo "$received" | cut -d ' ' -f 2)`,
        '# MariaDB executes only the first SQL comment, and MySQL only the second.',
        `gtid_wait='${gtidWait}'`,
        ...failUnless(
          `[ "$(sql -Ne "SELECT $gtid_wait ('$gtids', ${promoteWithinS})")" = 0 ]`,
          'The relay log is not applied',
        ),
        "sql -e 'STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only = 0'",
        ...clearReplicaOptions,
      ],
      'The server is the primary',
    ),
  salvage: (login, file) => scriptOf(...defineClient(login), withOutput(dumpDatabases(login), `>${shellQuote(file)}`)),
}
