// A Postgres primary and an asynchronous standby that firedrill does not manage. Both require TLS and a password.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Rig } from './rig.ts'

const ports = { primary: 5432, standby: 5433 } as const
type Server = keyof typeof ports
const password = 'Xq7-pair-Secret9'
const shell = ['sh', '-ec', 'PATH=/usr/lib/postgresql/17/bin:$PATH; export PGHOST=/tmp; cd /tmp; eval "$0"']
const setup = `initdb -N -A trust primary
install -m 600 /server.key /server.crt primary
printf '%s\\n' "listen_addresses='*'" "unix_socket_directories='/tmp'" ssl=on fsync=off wal_level=logical >>primary/postgresql.conf
printf '%s\\n' 'local all all trust' 'local replication all trust' 'hostssl all all all scram-sha-256' >primary/pg_hba.conf
pg_ctl -D primary -l primary.log start
psql -c "CREATE ROLE app LOGIN PASSWORD '${password}'" -c 'CREATE DATABASE app OWNER app'
pg_basebackup -NR -c fast -D standby
echo port=${ports.standby} >>standby/postgresql.conf
pg_ctl -D standby -l standby.log start`

export async function startPostgresPair() {
  await using resources = new AsyncDisposableStack()
  const { path: folder } = resources.use(mkdtempDisposableSync(join(tmpdir(), 'firedrill-pair-')))
  chmodSync(folder, 0o755)
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout server.key -out server.crt'
  const subject = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=DNS:localhost,IP:127.0.0.1']
  execFileSync('openssl', [...request.split(' '), ...subject], { cwd: folder, stdio: 'pipe' })
  const files = ['server.key', 'server.crt'].map((name) => ({
    source: join(folder, name),
    target: `/${name}`,
    mode: 0o644,
  }))
  const container = await resources
    .use(await Rig.open('pair'))
    .container('postgres')
    .withUser('postgres')
    .withEntrypoint(['sleep'])
    .withCommand(['infinity'])
    .withCopyFilesToContainer(files)
    .withExposedPorts(ports.primary, ports.standby)
    .start()
  async function run(script: string, ...argv: readonly string[]): Promise<string> {
    const { exitCode, output, stdout } = await container.exec([...shell, script, ...argv])
    assert.equal(exitCode, 0, output)
    return stdout.trim()
  }
  await run(setup)
  const caFile = join(folder, 'server.crt')
  const portOf = (server: Server): number => container.getMappedPort(ports[server])
  const owned = resources.move()
  return {
    /** A temporary folder that a test may use too. */
    folder,
    caFile,
    password,
    portOf,
    url: (servers: readonly Server[] = ['primary', 'standby']) =>
      `postgres://app:${password}@${servers.map((server) => `localhost:${portOf(server)}`).join()}/app?sslmode=verify-full&sslrootcert=${caFile}`,
    /** Runs a script beside the data folders, such as `pg_ctl -D primary stop -m immediate; pg_ctl -D standby promote`. */
    run,
    /** Runs a statement as the superuser in the database `app`, and returns its rows as lines. */
    sql: (server: Server, statement: string) => run(`psql -Atq -p ${ports[server]} -c "$1" app`, statement),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  }
}
