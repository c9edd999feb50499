// A world's status as one screen of text.
import { designedRole } from '#world/failover-roles.ts'
import type { EpochRecord } from '#protocol/epoch.ts'
import { areasOf, regionsWith } from '#protocol/layout.ts'
import { levelWords } from '#protocol/patterns/patterns.ts'
import { inMegabytes } from '#protocol/room.ts'
import type { Region, Site } from '#protocol/sites.ts'
import { faultRow, textColumns } from './fault-screen.ts'
import { worldWords } from './shared.ts'
import type { ContainerFacts } from '#world/running-world.ts'
import { acceptLossWords, lacksPromotable } from '#world/lost-disks.ts'
import { dormantIn, isAmong, withoutDormant } from '#world/view/sizes.ts'
import type { WorldStatus } from '#world/status.ts'
import { absentFrom, targetsOf } from '#world/docker/world-containers.ts'

export function statusScreen(status: WorldStatus): string {
  const { topology } = status
  const running = status.containers.filter((each) => each.state === 'running').length
  const lines = [
    `world ${status.world}: ${topology.pattern}, commit ${topology.commit}, home ${topology.home}, steering ${topology.steering}; ${running} of ${targetsOf(topology).length} containers run`,
    levelWords(topology),
    ...missingLines(status),
    ...wordNeeded(status),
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
  const missing = absentFrom(topology, containers)
  return missing.length === 0
    ? []
    : [`Docker has no ${missing.join(', ')} of it; bring it back: ./firedrill heal --world ${world}`]
}

function wordNeeded(status: WorldStatus): string[] {
  return lacksPromotable(status) ? [acceptLossWords(status.world)] : []
}

function regionLines(status: WorldStatus, region: Region): string[] {
  const controller = status.controllers.find((each) => each.region === region)
  return [
    `region ${region} (designed ${designedRole(region, status.topology.home)})${status.standbys.includes(region) ? ', at its standby size' : ''}`,
    `  containers  ${containersLine(status, region)}`,
    `  controller  ${controllerLine(controller)}`,
    `  postgres    ${isResting(status, region) ? 'dormant: the region holds backups only' : postgresLine(status, region)}`,
    ...status.others.flatMap((other) => dataSetLines(other, region)),
    `  room        ${roomLine(status, region)}`,
    '',
  ]
}

/** What differs from one data set to the next. */
function dataSetLines({ dataSet, controllers }: WorldStatus['others'][number], region: Region): string[] {
  const controller = controllers.find((each) => each.region === region)
  const designed = dataSet.home === region ? ', at home here' : ''
  return [
    `  ${dataSet.name}${designed}`,
    `    controller  ${controllerLine(controller)}`,
    `    postgres    ${dataSet.replicas.includes(region) ? postgresLine({ controllers }, region) : 'no replica here'}`,
  ]
}

function witnessLines(status: WorldStatus, witness: Region): string[] {
  return [
    `witness ${witness} (votes, and holds no data)`,
    `  containers  ${containersLine(status, witness)}`,
    `  controller  ${controllerLine(status.controllers.find((each) => each.region === witness))}`,
    '',
  ]
}

function containersLine({ containers, topology, standbys }: WorldStatus, site: Site | null): string {
  const own = containers.filter((each) => each.site === site)
  if (own.length === 0) return 'none'
  const stateOf = (each: ContainerFacts): string =>
    isAmong(dormantIn(topology, standbys), each) && each.state === 'exited' ? 'dormant' : each.state.toUpperCase()
  return own.map((each) => (each.state === 'running' ? each.service : `${each.service} (${stateOf(each)})`)).join(' ')
}

function controllerLine(controller: WorldStatus['controllers'][number] | undefined): string {
  const status = controller?.status ?? null
  if (status === null) return `does not answer: ${controller?.reason ?? 'unknown'}`
  const epoch =
    status.epoch === null
      ? 'no epoch'
      : `epoch ${status.epoch.epoch} ${status.epoch.state}, primary ${status.epoch.primary ?? 'none'}${aloneWords(status.epoch)}${status.holdsEpoch ? ', held here' : ''}`
  const etcd = status.etcd.reachable ? `etcd leader ${status.etcd.leader ?? 'none'}` : 'etcd out of reach'
  const suspects = status.suspects.map(({ region, why }) => `suspects ${region}: ${why}`)
  return [epoch, etcd, ...(status.busy === null ? [] : [`busy with ${status.busy}`]), ...suspects].join('; ')
}

function aloneWords({ alone, primary }: EpochRecord): string {
  if (alone === null) return ''
  return alone === primary ? ', which commits alone: the other region is behind' : `; ${alone} has to be back first`
}

function isResting({ topology, standbys }: WorldStatus, site: Region): boolean {
  return isAmong(dormantIn(topology, standbys), { site, service: 'postgres' })
}

/** As the controller that has the latest heartbeat of the agent tells it. */
function postgresLine(status: Pick<WorldStatus, 'controllers'>, region: Site): string {
  const received = status.controllers
    .flatMap((each) => each.status?.agents ?? [])
    .filter((agent) => agent.region === region && agent.status !== null && agent.receivedMsAgo !== null)
    .sort((left, right) => (left.receivedMsAgo ?? 0) - (right.receivedMsAgo ?? 0))[0]
  const agent = received?.status ?? null
  if (agent === null) return 'no heartbeat of its agent'
  const at = agent.position === null ? 'position unknown' : `at ${agent.position.lsn} of epoch ${agent.position.epoch}`
  const followers = agent.followers.map((follower) => follower.region).join(', ')
  const stream =
    agent.state === 'primary'
      ? `followed by ${followers === '' ? 'nobody' : followers}`
      : agent.following === null
        ? 'follows nobody'
        : `follows ${agent.following}`
  const flaw = !agent.consistent ? ', incomplete' : agent.empty ? ', its disk is new and not filled yet' : ''
  const late =
    (received?.receivedMsAgo ?? 0) > 1000
      ? `; last heartbeat ${Math.round((received?.receivedMsAgo ?? 0) / 1000)} s ago`
      : ''
  return `${agent.state}, promised ${agent.promised}, ${at}, ${stream}${flaw}${late}`
}

const nearlyFull = 0.8
const leastFreeBytes = 2 * 2 ** 30

/** How far the stores that only grow are from what they may use. */
function roomLine({ room, topology, standbys }: WorldStatus, region: Region): string {
  const { redis = null, disk = null } = room?.[region] ?? {}
  const running = withoutDormant(topology, dormantIn(topology, standbys))
  const unknown = regionsWith(running, 'redis').includes(region) ? 'what Redis uses is not known' : 'no Redis runs here'
  const isNear =
    (redis !== null && redis.usedBytes > nearlyFull * redis.limitBytes) ||
    (disk !== null && disk.freeBytes < (topology.disk === null ? leastFreeBytes : (1 - nearlyFull) * disk.sizeBytes))
  return [
    redis === null ? unknown : `Redis uses ${inMegabytes(redis.usedBytes)} of ${inMegabytes(redis.limitBytes)}`,
    disk === null
      ? 'the disk is not known'
      : `disk has ${inMegabytes(disk.freeBytes)} free of ${inMegabytes(disk.sizeBytes)}`,
    ...(isNear ? ['NEARLY FULL: a drill needs a new world soon'] : []),
  ].join('; ')
}

function faultLines(status: WorldStatus): string[] {
  if (status.faults === null) return [`faults unknown: ${status.wanReason}`]
  if (status.faults.length === 0) return ['no fault in the ledger']
  const where = worldWords(status.world)
  return [
    `faults in the ledger (mend them: ./firedrill heal${where}; more of them: ./firedrill chaos status${where}):`,
    ...textColumns(status.faults.map((fault) => faultRow(fault, status.nowNs))).map((line) => `  ${line}`),
  ]
}
