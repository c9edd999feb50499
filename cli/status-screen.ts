import { configuredRole } from '#world/failover-roles.ts'
import type { EpochRecord } from '#protocol/epoch.ts'
import { areasOf, regionsWith } from '#protocol/layout.ts'
import { describeRecoveryLevel } from '#protocol/patterns/patterns.ts'
import { formatMegabytes } from '#protocol/capacity.ts'
import type { Region, Site } from '#protocol/sites.ts'
import { faultRow, textColumns } from './fault-screen.ts'
import { formatWorldFlag } from './shared.ts'
import type { ContainerFacts } from '#world/running-world.ts'
import { acceptLossMessage, needsDataLossApproval } from '#world/lost-disks.ts'
import { dormantTargets, includesTarget, withoutDormant } from '#world/view/sizes.ts'
import type { WorldStatus } from '#world/status.ts'
import { missingContainers, targetsOf } from '#world/docker/world-containers.ts'

export function formatStatus(status: WorldStatus): string {
  const { topology } = status
  const running = status.containers.filter((each) => each.state === 'running').length
  const lines = [
    `world ${status.world}: ${topology.pattern}, commit ${topology.commit}, home ${topology.home}, steering ${topology.steering}; ${running} of ${targetsOf(topology).length} containers running`,
    describeRecoveryLevel(topology),
    ...missingLines(status),
    ...dataLossPromptLines(status),
    ...status.unarchived.map((each) => `AT RISK: ${each}`),
    '',
    ...topology.regions.flatMap((region) => regionLines(status, region)),
    ...(topology.witness === null ? [] : witnessLines(status, topology.witness)),
    ...areasOf(topology).map((area) => `area ${area}     ${containersLine(status, area)}`),
    `WAN         ${containersLine(status, null)}`,
    '',
    ...faultLines(status),
  ]
  return lines.join('\n')
}

function missingLines({ world, topology, containers }: WorldStatus): string[] {
  const missing = missingContainers(topology, containers)
  return missing.length === 0
    ? []
    : [`missing containers: ${missing.join(', ')}; to recreate them, run ./firedrill heal --world ${world}`]
}

function dataLossPromptLines(status: WorldStatus): string[] {
  return needsDataLossApproval(status) ? [acceptLossMessage(status.world)] : []
}

function regionLines(status: WorldStatus, region: Region): string[] {
  const controller = status.controllers.find((each) => each.region === region)
  return [
    `region ${region} (designed ${configuredRole(region, status.topology.home)})${status.standbys.includes(region) ? ', at its standby size' : ''}`,
    `  containers  ${containersLine(status, region)}`,
    `  controller  ${controllerLine(controller)}`,
    `  postgres    ${isPostgresDormant(status, region) ? 'dormant: the region holds backups only' : postgresLine(status, region)}`,
    ...status.others.flatMap((other) => dataSetLines(other, region)),
    `  capacity    ${capacityLine(status, region)}`,
    '',
  ]
}

function dataSetLines({ dataSet, controllers }: WorldStatus['others'][number], region: Region): string[] {
  const controller = controllers.find((each) => each.region === region)
  const designed = dataSet.home === region ? ', home region' : ''
  return [
    `  ${dataSet.name}${designed}`,
    `    controller  ${controllerLine(controller)}`,
    `    postgres    ${dataSet.replicas.includes(region) ? postgresLine({ controllers }, region) : 'no replica here'}`,
  ]
}

function witnessLines(status: WorldStatus, witness: Region): string[] {
  return [
    `witness ${witness} (votes, stores no data)`,
    `  containers  ${containersLine(status, witness)}`,
    `  controller  ${controllerLine(status.controllers.find((each) => each.region === witness))}`,
    '',
  ]
}

function containersLine({ containers, topology, standbys }: WorldStatus, site: Site | null): string {
  const own = containers.filter((each) => each.site === site)
  if (own.length === 0) return 'none'
  const stateOf = (each: ContainerFacts): string =>
    includesTarget(dormantTargets(topology, standbys), each) && each.state === 'exited'
      ? 'dormant'
      : each.state.toUpperCase()
  return own.map((each) => (each.state === 'running' ? each.service : `${each.service} (${stateOf(each)})`)).join(' ')
}

function controllerLine(controller: WorldStatus['controllers'][number] | undefined): string {
  const status = controller?.status ?? null
  if (status === null) return `not responding: ${controller?.reason ?? 'unknown'}`
  const epoch =
    status.epoch === null
      ? 'no epoch'
      : `epoch ${status.epoch.epoch} ${status.epoch.state}, primary ${status.epoch.primary ?? 'none'}${describeSoloCommit(status.epoch)}${status.holdsEpoch ? ', leader' : ''}`
  const etcd = status.etcd.reachable ? `etcd leader ${status.etcd.leader ?? 'none'}` : 'etcd unreachable'
  const suspects = status.suspects.map(({ region, why }) => `suspects ${region}: ${why}`)
  return [epoch, etcd, ...(status.busy === null ? [] : [`busy with ${status.busy}`]), ...suspects].join('; ')
}

function describeSoloCommit({ alone, primary }: EpochRecord): string {
  if (alone === null) return ''
  return alone === primary ? ', which commits alone: the other region is behind' : `; ${alone} must recover first`
}

function isPostgresDormant({ topology, standbys }: WorldStatus, site: Region): boolean {
  return includesTarget(dormantTargets(topology, standbys), { site, service: 'postgres' })
}

/** Describes Postgres from the most recent agent heartbeat that any controller has received. */
function postgresLine(status: Pick<WorldStatus, 'controllers'>, region: Site): string {
  const received = status.controllers
    .flatMap((each) => each.status?.agents ?? [])
    .filter((agent) => agent.region === region && agent.status !== null && agent.receivedMsAgo !== null)
    .sort((left, right) => (left.receivedMsAgo ?? 0) - (right.receivedMsAgo ?? 0))[0]
  const agent = received?.status ?? null
  if (agent === null) return 'no heartbeat from its agent'
  const at = agent.position === null ? 'position unknown' : `at ${agent.position.lsn} of epoch ${agent.position.epoch}`
  const followers = agent.followers.map((follower) => follower.region).join(', ')
  const stream =
    agent.state === 'primary'
      ? `followed by ${followers === '' ? 'nobody' : followers}`
      : agent.following === null
        ? 'follows nobody'
        : `follows ${agent.following}`
  const flaw = !agent.consistent ? ', incomplete' : agent.empty ? ', new empty disk' : ''
  const late =
    (received?.receivedMsAgo ?? 0) > 1000
      ? `; last heartbeat ${Math.round((received?.receivedMsAgo ?? 0) / 1000)} s ago`
      : ''
  return `${agent.state}, promised ${agent.promised}, ${at}, ${stream}${flaw}${late}`
}

const nearlyFull = 0.8
const minFreeBytes = 2 * 2 ** 30

/** Describes Redis memory and disk usage, which grow with every drill. */
function capacityLine({ room, topology, standbys }: WorldStatus, region: Region): string {
  const { redis = null, disk = null } = room?.[region] ?? {}
  const running = withoutDormant(topology, dormantTargets(topology, standbys))
  const unknown = regionsWith(running, 'redis').includes(region) ? 'Redis usage unknown' : 'no Redis runs here'
  const isNear =
    (redis !== null && redis.usedBytes > nearlyFull * redis.limitBytes) ||
    (disk !== null && disk.freeBytes < (topology.disk === null ? minFreeBytes : (1 - nearlyFull) * disk.sizeBytes))
  return [
    redis === null ? unknown : `Redis uses ${formatMegabytes(redis.usedBytes)} of ${formatMegabytes(redis.limitBytes)}`,
    disk === null
      ? 'disk usage unknown'
      : `disk has ${formatMegabytes(disk.freeBytes)} free of ${formatMegabytes(disk.sizeBytes)}`,
    ...(isNear ? ['NEARLY FULL: recreate the world soon'] : []),
  ].join('; ')
}

function faultLines(status: WorldStatus): string[] {
  if (status.faults === null) return [`faults unknown: ${status.wanReason}`]
  if (status.faults.length === 0) return ['no active faults']
  const where = formatWorldFlag(status.world)
  return [
    `active faults (to heal: ./firedrill heal${where}; details: ./firedrill chaos status${where}):`,
    ...textColumns(status.faults.map((fault) => faultRow(fault, status.nowNs))).map((line) => `  ${line}`),
  ]
}
