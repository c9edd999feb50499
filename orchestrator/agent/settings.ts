// The settings that differ by node or change while Postgres runs. Kept outside the cluster, rewritten before each start.
import { rename, writeFile } from 'node:fs/promises'
import { followerName } from './core/decisions.ts'
import { startupPacket } from './core/replication-framing.ts'
import { archiveTimeoutS } from '#protocol/backups.ts'
import { type AddressPlan, addressOf } from '#protocol/layout.ts'
import { regionHosts, type Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { type Cluster, paths } from './paths.ts'

/** From whom to take WAL, and in which epoch. */
export type Source = { epoch: number; primary: Region; applicationName: string }

/** The source of a node of `region` that follows `order.primary`. */
export function sourceOf(region: Region, order: { epoch: number; primary: Region }): Source {
  return { epoch: order.epoch, primary: order.primary, applicationName: followerName(region, order.epoch) }
}

/** `standbys`: as `synchronous_standby_names` takes them. */
export type Settings = {
  region: Region
  commit: CommitMode
  standbys: string
  source: Source | null
}

// Readers see the old file or the new one. It needn't survive a crash: it is written again before each start.
async function replaceFile(path: string, text: string): Promise<void> {
  await writeFile(`${path}.next`, text, { mode: 0o644 })
  await rename(`${path}.next`, path)
}

/** How Postgres's programs reach the same data set's node of another region. Encryption is not tried: each attempt would cost a round trip. */
export function connection(region: Region, { port }: Cluster): Readonly<Record<string, string>> {
  return {
    host: `postgres.${region}`,
    port: String(port),
    user: 'agent',
    sslmode: 'disable',
    gssencmode: 'disable',
    connect_timeout: '2',
    tcp_user_timeout: '3000',
    keepalives_idle: '2',
    keepalives_interval: '1',
    keepalives_count: '3',
  }
}

/** How the walreceiver reaches its source: through the agent's link. Encryption is never tried on a Unix socket. */
const linkUser = 'agent'

/** As libpq writes it for a physical walreceiver of `source` (libpqrcv_connect and build_startup_packet of Postgres 17). */
export function replicationStartup(source: Source): Uint8Array {
  return startupPacket({
    user: linkUser,
    database: 'replication',
    replication: 'true',
    application_name: source.applicationName,
  })
}

const serviceName = (epoch: number): string => `epoch-${epoch}`

/**
 * The source stands in two places. `primary_conninfo` names an entry of the services file, and a walreceiver reads that file
 * only when it connects: so one that is started late, by a startup process which has not seen the reload yet, finds no source.
 */
export async function writeSettings(cluster: Cluster, settings: Settings): Promise<void> {
  const { source } = settings
  const entry =
    source === null
      ? []
      : [
          `[${serviceName(source.epoch)}]`,
          `host=${paths.link}`,
          `port=${cluster.port}`,
          `user=${linkUser}`,
          `application_name=${source.applicationName}`,
        ]
  await replaceFile(cluster.services, `${entry.join('\n')}\n`)
  const lines = [
    // What firedrill.begin_write() asks (services/postgres/schema.sql).
    `firedrill.region = '${settings.region}'`,
    `firedrill.commit = '${settings.commit}'`,
    `synchronous_standby_names = '${settings.standbys}'`,
    `primary_conninfo = '${source === null ? '' : `service=${serviceName(source.epoch)}`}'`,
  ]
  await replaceFile(cluster.settings, `${lines.join('\n')}\n`)
}

/**
 * What tells this cluster from others on the same host. Written before each start of the agent's Postgres, and the same each time.
 * @param stanza as pgBackRest calls the data set; null: the world has no backups
 */
export async function writeClusterConfig(cluster: Cluster, stanza: string | null): Promise<void> {
  const archiving = [
    'archive_mode = on',
    `archive_timeout = ${archiveTimeoutS}s`,
    `archive_command = 'pgbackrest --config=${cluster.archiveConfig} --stanza=${stanza} --pg1-path=${cluster.data} archive-push %p'`,
  ]
  const lines = [
    `include '${paths.settings}'`,
    `cluster_name = '${cluster.name}'`,
    `port = ${cluster.port}`,
    `data_directory = '${cluster.data}'`,
    `hba_file = '${cluster.hostRules}'`,
    `ident_file = '${cluster.data}/pg_ident.conf'`,
    ...(stanza === null ? [] : archiving),
    `include_if_exists '${cluster.settings}'`,
  ]
  await replaceFile(cluster.config, `${lines.join('\n')}\n`)
}

/**
 * Who may log in. Only the Postgres hosts of its replicas may as `agent`, by address and without a password: SCRAM would add
 * two round trips over the WAN to each reattachment, on the way of every failover. So may the region's app as `app`: it may be anybody's
 * program, which is told no secret of the world. The gate needs its password.
 */
export async function writeHostRules(
  cluster: Cluster,
  region: Region,
  replicas: readonly Region[],
  plan: AddressPlan,
): Promise<void> {
  const peers = replicas.map((each) => `${addressOf(plan, region, each, regionHosts.postgres)}/32`)
  const lines = [
    'local all all trust',
    'local replication agent trust',
    ...peers.flatMap((address) => [`host replication agent ${address} trust`, `host firedrill agent ${address} trust`]),
    `host firedrill app ${addressOf(plan, region, region, regionHosts.app)}/32 trust`,
    'host firedrill firedrill samenet scram-sha-256',
  ]
  await replaceFile(cluster.hostRules, `${lines.join('\n')}\n`)
}
