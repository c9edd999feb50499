// The agent for one data set in one region. Runs Postgres, executes controller commands and reports the node's status.
import { execFileSync } from 'node:child_process'
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import { type DataSet, portsOf } from '#services/shared/reference/data-set.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { onBeat } from '#services/shared/clients/beat.ts'
import { EventLog } from '#util/event-log.ts'
import type { HeartbeatSender } from '#services/shared/clients/heartbeat.ts'
import type { Log } from '#util/log.ts'
import type { ReferenceSecrets, SiteConfig } from '#services/shared/reference/config.ts'
import { effectiveHistory } from './core/history.ts'
import { followerRegion } from './core/decisions.ts'
import { chooseIntervals } from './core/pacing.ts'
import type { PrimaryTerm } from './archive.ts'
import { Backups } from './backups.ts'
import { Heartbeats } from './heartbeats.ts'
import { Node } from './node.ts'
import { clusterOf, paths } from './paths.ts'
import { Peers } from './peers.ts'
import { postgresAccount } from './postgres-server.ts'
import { openProbeSession, Probe } from './probe.ts'
import { killPostgres } from './processes.ts'
import { ReplicationLink } from './replication-link.ts'
import type { DiskSpaceMonitor } from './disk-space.ts'
import { createRoutes } from './routes.ts'
import { writeClusterConfig, writeHostRules } from './settings.ts'
import { prepareVolume } from './volume.ts'
import { awaitWithTimeout } from './waits.ts'

/** How long GET /status waits for a new sample before it answers with the last one. */
const freshSampleMs = 50

export type AgentOptions = {
  config: SiteConfig<Region>
  dataSet: DataSet
  secrets: ReferenceSecrets
  /** Identifies this run of the process. */
  incarnation: string
  /** Free space on the disk that all data sets share. */
  diskSpace: Pick<DiskSpaceMonitor, 'isFull' | 'isStalled'>
  sender: HeartbeatSender
  log: Log
}

export type Agent = {
  /** Call whenever the disk becomes full or has free space again. */
  diskSpaceChanged: () => void
  /** Shuts down Postgres cleanly and stops all background work. */
  end: () => Promise<void>
}

/** All nodes have the same identifier, because each starts as a copy of the image's template cluster. */
function readSystemIdentifier(): string {
  const output = execFileSync(`${paths.programs}/pg_controldata`, [paths.template], {
    encoding: 'utf8',
    env: { LC_ALL: 'C' },
  })
  return /Database system identifier:\s+(\d+)/.exec(output)?.[1] ?? ''
}

/** Starts the node and its control API. @throws Error if the node's volume or one of its ports cannot be used */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  const { config, dataSet, secrets, diskSpace, log } = options
  const { site: region, regions } = config
  const ports = portsOf(dataSet)
  const cluster = clusterOf(region, dataSet)
  const account = postgresAccount()
  // Kill Postgres processes left by a previous agent, even in the middle of a promotion.
  await killPostgres(cluster, 10_000)
  const persisted = await prepareVolume(cluster, account, log)
  await writeClusterConfig(cluster, config.backups)
  await writeHostRules(cluster, region, regions, config)
  const events = new EventLog('agent', region, dataSet.name, log)
  const link = await ReplicationLink.listen(paths.link, cluster.port, account, events, config.streamAhead)
  let heartbeats: Heartbeats | null = null
  const peers = new Peers(otherRegions({ regions }, region), dataSet, secrets.control, log)
  const system = readSystemIdentifier()
  const primaryTerm = (): PrimaryTerm | null => {
    const { role: duty, persisted: now, epochCommitted } = node.view()
    return duty.kind === 'primary' && epochCommitted ? { epoch: duty.epoch, history: now.history } : null
  }
  const backups = new Backups({
    region,
    regions: config.regions,
    dataSet: dataSet.name,
    cluster,
    secrets,
    account,
    events,
    system,
    primaryTerm,
  })
  const node: Node = new Node({
    cluster,
    regions,
    region,
    commit: config.commit,
    appPassword: secrets.postgres,
    wallClock: config.clock,
    timelineWaitMs: config.timelineWaitMs,
    persisted,
    log,
    events,
    link,
    restoreBackup: (signal) => backups.restoreCluster(signal),
    changed: () => heartbeats?.now(),
    // Timeline notices are only useful with `streamAhead`.
    announceTimeline: (notice) => (config.streamAhead ? peers.announceTimeline(notice) : undefined),
  })
  const status = createStatusReader(options, node, system)
  const probe = new Probe(
    () => openProbeSession(cluster),
    node.server,
    (sample, beganMs) => node.observe(sample, beganMs),
  )
  const server = createRoutes({
    token: secrets.control,
    dataSet: dataSet.name,
    regions,
    cluster,
    node,
    events,
    // Replication lag is computed from these responses, and the periodic sample of a standby is too old for that.
    status: () => awaitWithTimeout(probe.run(), freshSampleMs).then(status),
    log,
  })

  if (config.backups) {
    backups.addRoutes(server)
    backups.start()
  }
  await node.boot()
  await server.listen({ host: '0.0.0.0', port: ports.control })
  heartbeats = new Heartbeats(options.sender, dataSet.name, status)
  const stopBeats = onBeat((beat) => {
    const { heartbeatMs, probeMs } = chooseIntervals(status(), regions, config.commit)
    heartbeats?.beat(beat, heartbeatMs)
    if (beat.isDue(probeMs)) void probe.run()
  })
  peers.start()
  log.info({ persisted }, 'the agent is ready for commands')
  return {
    diskSpaceChanged: () => {
      const { promised } = node.view().persisted
      if (diskSpace.isFull)
        events.add('agent-disk-full', promised, 'no disk space for another WAL segment; Postgres cannot continue')
      else events.add('agent-disk-room', promised, 'the disk has free space again')
      heartbeats?.now()
    },
    end: async () => {
      await server.close()
      stopBeats()
      probe.close()
      heartbeats = null
      peers.stop()
      backups.stop()
      await node.shutDown()
      link.close()
    },
  }
}

function createStatusReader(
  { config, incarnation, diskSpace }: AgentOptions,
  node: Node,
  systemIdentifier: string,
): () => AgentStatus {
  const { site: region, regions } = config
  return () => {
    const { persisted, role, sample, state, epochCommitted } = node.view()
    const { position } = node
    const streaming = role.kind === 'follower' && sample?.streaming === true
    const followers =
      role.kind !== 'primary'
        ? []
        : (sample?.followers ?? []).flatMap(({ name, flushLsn }) => {
            const follower = followerRegion(regions, name, role.epoch)
            // The primary of a two-node cluster may be its own synchronous standby. Do not list it as a follower.
            return follower === null || follower === region ? [] : [{ region: follower, flushLsn }]
          })
    return {
      region,
      incarnation,
      state,
      promised: persisted.promised,
      consistent: persisted.incomplete === null,
      disk: persisted.disk,
      empty: persisted.empty,
      position,
      history: position === null ? persisted.history : effectiveHistory(persisted.history, position.lsn),
      following: streaming ? role.primary : null,
      streaming,
      epochCommitted,
      followers,
      responsive: sample !== null && !diskSpace.isFull && !diskSpace.isStalled,
      systemIdentifier,
    }
  }
}
