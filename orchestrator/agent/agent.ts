// The agent of one data set's Postgres in one region: runs it, obeys controllers' orders, tells of itself.
import { execFileSync } from 'node:child_process'
import { effectiveHistory } from './core/history.ts'
import { followerRegion } from './core/decisions.ts'
import { paceOf } from './core/pacing.ts'
import type { AgentStatus } from '#protocol/agent.ts'
import { type DataSet, portsOf } from '#protocol/data-set.ts'
import { otherRegions } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { onBeat } from '#runtime/beat.ts'
import type { Secrets, SiteConfig } from '#runtime/config.ts'
import { EventLog } from '#runtime/event-log.ts'
import type { HeartbeatSender } from '#runtime/heartbeat.ts'
import type { Log } from '#runtime/log.ts'
import type { Reign } from './archive.ts'
import { Backups } from './backups.ts'
import { Heartbeats } from './heartbeats.ts'
import { createAgentMetrics } from './metrics.ts'
import { Node } from './node.ts'
import { clusterOf, paths } from './paths.ts'
import { Peers } from './peers.ts'
import { postgresAccount } from './postgres-server.ts'
import { openProbeSession, Probe } from './probe.ts'
import { killPostgres } from './processes.ts'
import { ReplicationLink } from './replication-link.ts'
import { diskRoomOf, type Room } from './room.ts'
import { createRoutes } from './routes.ts'
import { writeClusterConfig, writeHostRules } from './settings.ts'
import { prepareVolume } from './volume.ts'
import { within } from './waits.ts'

/** How long GET /status waits for a new sample before it answers with the last one. */
const freshSampleMs = 50

export type AgentOptions = {
  config: SiteConfig<Region>
  dataSet: DataSet
  secrets: Secrets
  /** Of this run of the process. */
  incarnation: string
  /** On the disk that all data sets share. */
  room: Pick<Room, 'isShort'>
  sender: HeartbeatSender
  log: Log
}

export type Agent = {
  /** To be called after each change of `room`. */
  roomChanged: () => void
  /** Ends Postgres cleanly, and all that was begun. */
  end: () => Promise<void>
}

/** Every node begins as a copy of the image's empty cluster. */
function readSystemIdentifier(): string {
  const output = execFileSync(`${paths.programs}/pg_controldata`, [paths.template], {
    encoding: 'utf8',
    env: { LC_ALL: 'C' },
  })
  return /Database system identifier:\s+(\d+)/.exec(output)?.[1] ?? ''
}

/** Begins to take orders. @throws Error if the node's volume or one of its ports can't be used */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  const { config, dataSet, secrets, room, log } = options
  const { site: region } = config
  const ports = portsOf(dataSet)
  const cluster = clusterOf(region, dataSet)
  const account = postgresAccount()
  // Whatever an earlier agent has left behind, a promotion under way included, ends here.
  await killPostgres(cluster, 10_000)
  const kept = await prepareVolume(cluster, account, log)
  await writeClusterConfig(cluster, config.backups ? dataSet.name : null)
  const regions = dataSet.replicas
  await writeHostRules(cluster, region, regions, config)
  const events = new EventLog('agent', region, dataSet.name, log)
  const link = await ReplicationLink.listen(paths.link, cluster.port, account, events, config.streamAhead)
  let heartbeats: Heartbeats | null = null
  const peers = new Peers(otherRegions({ regions }, region), dataSet, secrets.control, log)
  const system = readSystemIdentifier()
  const reign = (): Reign | null => {
    const { duty, kept: now, epochCommitted } = node.view()
    return duty.kind === 'primary' && epochCommitted ? { epoch: duty.epoch, history: now.history } : null
  }
  const backups = new Backups({ region, dataSet: dataSet.name, cluster, secrets, account, events, system, reign })
  const node: Node = new Node({
    cluster,
    regions,
    region,
    commit: config.commit,
    appPassword: secrets.postgres,
    wallClock: config.clock,
    timelineLookMs: config.timelineLookMs,
    kept,
    log,
    events,
    link,
    restoreBackup: (signal) => backups.restoreCluster(signal),
    changed: () => heartbeats?.now(),
    // Whoever does not ask ahead has no use for it.
    tell: (notice) => (config.streamAhead ? peers.tell(notice) : undefined),
  })
  const status = statusTeller(options, node, system)
  const probe = new Probe(
    () => openProbeSession(cluster),
    node.server,
    (sample, beganMs) => node.observe(sample, beganMs),
  )
  const metrics = createAgentMetrics(status, () => diskRoomOf(paths.volume))
  const server = createRoutes({
    token: secrets.control,
    dataSet: dataSet.name,
    regions,
    cluster,
    node,
    events,
    // Replication lag is computed from these answers, and the periodic sample of a standby is too old for that.
    status: () => within(probe.run(), freshSampleMs).then(status),
    metrics,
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
    const { heartbeatMs, probeMs } = paceOf(status(), regions, config.commit)
    heartbeats?.beat(beat, heartbeatMs)
    if (beat.isDue(probeMs)) void probe.run()
  })
  peers.start()
  log.info({ kept }, 'the agent waits for orders')
  return {
    roomChanged: () => {
      const { promised } = node.view().kept
      if (room.isShort)
        events.add('agent-disk-full', promised, 'no room for another segment of WAL: Postgres can not go on')
      else events.add('agent-disk-room', promised, 'the disk has room again')
      heartbeats?.now()
    },
    end: async () => {
      await server.close()
      stopBeats()
      probe.close()
      heartbeats = null
      peers.stop()
      await backups.stop()
      await node.shutDown()
      link.close()
    },
  }
}

function statusTeller(
  { config, dataSet, incarnation, room }: AgentOptions,
  node: Node,
  systemIdentifier: string,
): () => AgentStatus {
  const { site: region } = config
  const regions = dataSet.replicas
  return () => {
    const { kept, duty, sample, state, epochCommitted } = node.view()
    const { position } = node
    const streaming = duty.kind === 'follower' && sample?.streaming === true
    const followers =
      duty.kind !== 'primary'
        ? []
        : (sample?.followers ?? []).flatMap(({ name, flushLsn }) => {
            const follower = followerRegion(regions, name, duty.epoch)
            // One of two nodes may confirm its own commits.
            return follower === null || follower === region ? [] : [{ region: follower, flushLsn }]
          })
    return {
      region,
      incarnation,
      state,
      promised: kept.promised,
      consistent: kept.incomplete === null,
      disk: kept.disk,
      empty: kept.empty,
      position,
      history: position === null ? kept.history : effectiveHistory(kept.history, position.lsn),
      following: streaming ? duty.primary : null,
      streaming,
      epochCommitted,
      followers,
      responsive: sample !== null && !room.isShort,
      systemIdentifier,
    }
  }
}
