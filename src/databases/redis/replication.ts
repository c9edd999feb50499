// Replication between two copies of a user's Redis 5 or later, or Valkey. A replica replaces its data with the source's.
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
} from '../replication.ts'

/** The lines that define the shell function `cli`. */
export function defineClient(login: Login): readonly string[] {
  const user = login.user === '' || login.user === 'default' ? '' : ` --user ${shellQuote(login.user)}`
  return [
    ...exportPassword(login, 'REDISCLI_AUTH'),
    'client=$(command -v redis-cli || command -v valkey-cli || echo keydb-cli)',
    `cli() { "$client" -p ${login.port}${user} "$@"; }`,
  ]
}

/**
 * Runs a command with redis-cli. It exits with 0 even after an error reply, so `--no-raw` is needed to detect errors.
 */
async function call({ url, host, run }: ReplicaServer, ...command: readonly string[]): Promise<string> {
  const script = scriptOf(...defineClient(loginOf(url, host)), 'cli --no-raw "$@"')
  const reply = await run(['sh', '-c', script, 'sh', ...command], { [passwordVariable]: url.password })
  if (reply.startsWith('(error) ')) throw new EnvironmentError(`${host} refused ${command[0]}: ${reply.slice(8)}`)
  return reply
}

async function readInfo(server: ReplicaServer): Promise<Readonly<Record<string, string>>> {
  const reply = await call(server, 'INFO', 'replication')
  const fields = Array.from(reply.matchAll(/^(\w+):(\S*)/gm), ([, name, value]) => [name, value])
  if (fields.length === 0) throw new EnvironmentError(`${server.host} refused INFO: ${reply}`)
  return Object.fromEntries(fields)
}

async function readSetting(server: ReplicaServer, name: string): Promise<string> {
  const reply = await call(server, '--raw', 'CONFIG', 'GET', name)
  const [key, value = ''] = reply.split('\n')
  if (key !== name) throw new EnvironmentError(`${server.host} refused CONFIG: ${reply}`)
  return value
}

export const replication: Replication = {
  findObstacle(description) {
    if (/cluster[-_]enabled[ ="']+yes|(redis|valkey)-cluster|--sentinel|-sentinel\b/i.test(description))
      return 'its cluster would control the replica'
    if (/active[-_]replica[ ="']+yes/i.test(description)) return 'an active replica accepts writes'
    if (/tls[-_]port[ ="']+[1-9]/i.test(description)) return 'firedrill does not replicate over TLS. Use a plain port'
    return undefined
  },
  options: {
    program: /(redis|valkey|keydb)-server/,
    always({ user, password }) {
      // By default, a source waits 5 s for further replicas.
      const options = ['--repl-diskless-sync-delay', '0']
      if (user !== '' && user !== 'default') options.push('--masteruser', user)
      if (password !== '') options.push('--masterauth', password)
      return options
    },
    asReplica: ({ host, url }) => ['--replicaof', host, `${url.hosts[0]!.port}`, '--replica-read-only', 'yes'],
  },
  listOwnPaths: (server) => Promise.all(['dir', 'unixsocket', 'pidfile'].map((name) => readSetting(server, name))),
  ping: (server) => call(server, 'PING'),
  async prepareSource(source) {
    // Neither command changes a primary. They prove that the user may replicate and promote.
    try {
      await call(source, 'REPLCONF', 'capa', 'eof')
      await call(source, 'REPLICAOF', 'NO', 'ONE')
    } catch (error) {
      // Any other refusal has its own cause, such as cluster mode in a configuration file of the image.
      const [denial] = /NOPERM.*/.exec(messageOf(error)) ?? []
      if (denial === undefined) throw error
      throw missingRightError(source, {
        account: source.url.user || 'default',
        problem: 'must be allowed to run REPLICAOF, REPLCONF and PSYNC',
        login: 'USER:${PASSWORD}',
        detail: denial,
      })
    }
  },
  async follow(replica) {
    if ((await readInfo(replica))['role'] !== 'slave')
      throw new EnvironmentError(
        `${replica.host} started as a primary, because its entrypoint or command drops further arguments. Pass them to the server, as the official image does`,
      )
  },
  async mark(source) {
    await call(source, 'PUBLISH', 'firedrill:marker', '')
    return (await readInfo(source))['master_repl_offset']!
  },
  async hasApplied(replica, position) {
    const { master_link_status: link, slave_repl_offset: offset } = await readInfo(replica)
    // Without a link, the offset may be that of the data which the server loaded from its own disk.
    return link === 'up' && Number(offset) >= Number(position)
  },
  refusesWrites: (replica) =>
    call(replica, 'DEL', 'firedrill:marker').then(
      () => false,
      (error: unknown) => messageOf(error).includes('READONLY'),
    ),
  readLink: async (server) => ((await readInfo(server))['role'] === 'slave' ? 'running' : 'none'),
  // There is no backlog to wait for, because a Redis replica applies each command as it receives it.
  promotion: (login) =>
    commandOf(
      [
        ...defineClient(login),
        'cli REPLICAOF NO ONE',
        ...failUnless('cli INFO replication | grep -q role:master', 'The server is not the primary'),
        ...clearReplicaOptions,
      ],
      'The server is the primary',
    ),
  salvage: (login, file) => scriptOf(...defineClient(login), `cli --rdb ${shellQuote(file)}`),
}
