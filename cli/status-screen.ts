import { configuredRole } from '#stacks/reference/deployment/services.ts'
import { modeOf } from '#protocol/steering/settings.ts'
import type { EpochRecord } from '#services/shared/reference/epoch.ts'
import { toLogEntry } from '#protocol/names.ts'
import { formatPendingOperation } from '#stacks/reference/control/pending-operations.ts'
import { remoteAreasOf } from '#protocol/layout.ts'
import { regionsWith } from '#services/shared/reference/hosts.ts'
import { describeRecoveryLevel } from '#services/shared/reference/patterns/patterns.ts'
import { formatMegabytes } from '#protocol/values.ts'
import type { Region, Site } from '#protocol/sites.ts'
import type { WorldStatus } from '#world/status.ts'
import { describeHost } from '#world/swarm/host-status.ts'
import { missingContainers, targetsOf } from '#world/docker/world-containers.ts'
import { describeStack } from '#harness/registry.ts'
import { describeWindow } from '#stacks/reference/control/recovery-windows.ts'
import { dormantTargets, withoutDormant } from '#stacks/reference/control/sizes.ts'
import type { ReferenceDetails } from '#stacks/reference/deployment/status.ts'
import { findService, jobsOf } from '#world/registry.ts'
import { type ContainerFacts, includesTarget, type Target, targetName } from '#protocol/service.ts'
import type { AgentStatus } from '#protocol/steering/agent.ts'
import { describeOverrides } from '#protocol/steering/commands.ts'
import { describeRoute, newestOverrides } from '#world/steering/traffic.ts'
import { faultRow, indentedColumns } from './fault-screen.ts'
import { formatWorldFlag } from './shared.ts'
import type { StackDetails, Status } from './read-status.ts'

type ReferenceStatus = WorldStatus & StackDetails & ReferenceDetails

export function formatStatus(status: Status): string {
  const sites = 'controllers' in status ? referenceLines(status) : stackLines(status)
  return [...sites, '', ...steeringLines(status), ...faultLines(status)].map(toLogEntry).join('\n')
}

/** Whether `formatStatus` shows anything wrong, including an active fault. */
export function hasProblem(status: Status): boolean {
  const { containers, faults, steering, hosts = [] } = status
  const overrides = describeOverrides(newestOverrides(steering))
  return (
    faults?.length !== 0 ||
    problemLines(status).length > 0 ||
    containers.some((facts) => !['healthy', 'dormant'].includes(conditionOf(status, facts))) ||
    hosts.some(({ problem }) => problem !== null) ||
    steering.some(
      (agent) => agent.status?.problems.length !== 0 || describeOverrides(agent.status.traffic) !== overrides,
    ) ||
    ('controllers' in status && referenceWarnings(status).length > 0)
  )
}

function steeringLines({ world, steering }: WorldStatus): string[] {
  const overrides = describeOverrides(newestOverrides(steering))
  const describe = ({ routes, unhealthy, problems, traffic }: AgentStatus): string[] => [
    ...Object.entries(routes).map(([name, route]) => `${name}: ${describeRoute(route)} (${route.detail})`),
    ...Object.entries(unhealthy).map(([region, reason]) => `region ${region} is unhealthy: ${reason}`),
    ...problems,
    ...(describeOverrides(traffic) === overrides
      ? []
      : [`OUTDATED overrides: ${describeOverrides(traffic) || 'none'}`]),
  ]
  const rows = steering.flatMap((agent) =>
    (agent.status === null ? ['not responding'] : describe(agent.status)).map((text) => [targetName(agent), text]),
  )
  if (overrides !== '')
    rows.push(['OVERRIDES', `${overrides} (to remove: ./firedrill fault heal${formatWorldFlag(world)})`])
  return rows.length === 0 ? [] : ['steering', ...indentedColumns(rows), '']
}

function headline({ world, topology, containers }: WorldStatus, summary: string): string {
  const counts = (each: Target): boolean => !['pod', 'job'].includes(findService(topology, each)?.kind ?? 'wan')
  const running = containers.filter((each) => counts(each) && each.state === 'running').length
  return `world ${world}: ${summary}; ${running} of ${targetsOf(topology).filter(counts).length} containers running`
}

function stackLines(status: WorldStatus & StackDetails): string[] {
  const { topology, dataSets } = status
  const rolesIn = (site: Region): string =>
    dataSets
      .flatMap(({ members }) => members.filter((each) => each.site === site))
      .map(({ service, role }) => `${service} ${role}`)
      .join(', ')
  return [
    headline(status, describeStack(topology).summary),
    ...hostLines(status),
    ...problemLines(status),
    '',
    ...topology.regions.flatMap((region) => [
      `region ${region}`,
      `  containers  ${containersLine(status, region)}`,
      `  roles       ${rolesIn(region) || 'none reported'}`,
      '',
    ]),
    ...remoteAreasOf(topology).map((area) => `area ${area}     ${containersLine(status, area)}`),
    `outside     ${containersLine(status, null)}`,
  ]
}

function referenceLines(status: ReferenceStatus): string[] {
  const { topology } = status
  return [
    headline(
      status,
      `${topology.pattern}, commit ${topology.commit}, home ${topology.home}, steering ${modeOf(topology.steering)}`,
    ),
    describeRecoveryLevel(topology),
    ...hostLines(status),
    ...referenceWarnings(status),
    ...problemLines(status),
    ...status.recovery.flatMap(({ dataSet, notes }) =>
      notes.map((note) => `note: ${dataSetPrefix(status, dataSet)}${note}`),
    ),
    '',
    ...topology.regions.flatMap((region) => regionLines(status, region)),
    ...(topology.witness === null ? [] : witnessLines(status, topology.witness)),
    ...remoteAreasOf(topology).map((area) => `area ${area}     ${containersLine(status, area)}`),
    `WAN         ${containersLine(status, null)}`,
  ]
}

function hostLines({ hosts = [] }: WorldStatus): string[] {
  return hosts.map((host) => `host ${host.name} (${host.sites.join(', ')}): ${describeHost(host)}`)
}

function problemLines({ world, topology, containers, dataSets }: Status): string[] {
  const problems = dataSets.flatMap((dataSet) => dataSet.problems.map((problem) => `PROBLEM: ${problem}`))
  const missing = missingContainers(topology, containers).join(', ')
  if (missing === '') return problems
  return [`missing containers: ${missing}; to recreate them, run ./firedrill fault heal --world ${world}`, ...problems]
}

function referenceWarnings(status: ReferenceStatus): string[] {
  return [
    ...(status.pending ?? []).map((operation) => `PENDING: ${formatPendingOperation(operation)}`),
    ...status.diskLoss,
    ...status.unarchived.map((risk) => `AT RISK: ${risk}`),
    ...status.recovery.flatMap(({ dataSet, risks }) =>
      risks.map((risk) => `AT RISK: ${dataSetPrefix(status, dataSet)}${risk}`),
    ),
    ...status.topology.regions
      .filter((region) => isNearlyFull(status, region))
      .map((region) => `NEARLY FULL: region ${region}; recreate the world soon`),
  ]
}

function regionLines(status: ReferenceStatus, region: Region): string[] {
  const controller = status.controllers.find((each) => each.region === region)
  return [
    `region ${region} (designed ${configuredRole(region, status.topology.home)})${status.standbys.includes(region) ? ', at its standby size' : ''}`,
    `  containers  ${containersLine(status, region)}`,
    `  controller  ${controllerLine(controller)}`,
    `  postgres    ${isPostgresDormant(status, region) ? 'dormant: the region holds backups only' : postgresLine(status, region)}`,
    ...status.others.flatMap((other) => dataSetLines(other, region)),
    ...(status.topology.backups ? backupLines(status, region) : []),
    `  capacity    ${capacityLine(status, region)}`,
    '',
  ]
}

function dataSetPrefix({ others }: ReferenceStatus, dataSet: string): string {
  return others.length === 0 ? '' : `${dataSet}: `
}

function backupLines(status: ReferenceStatus, region: Region): string[] {
  return status.recovery.map(({ dataSet, windows }) => {
    const window = windows.find((each) => each.region === region)
    const text = window === undefined ? 'the object store is not responding' : describeWindow(window)
    return `  backups     ${dataSetPrefix(status, dataSet)}${text}`
  })
}

function dataSetLines({ dataSet, controllers }: ReferenceStatus['others'][number], region: Region): string[] {
  const controller = controllers.find((each) => each.region === region)
  const designed = dataSet.home === region ? ', home region' : ''
  return [
    `  ${dataSet.name}${designed}`,
    `    controller  ${controllerLine(controller)}`,
    `    postgres    ${dataSet.replicas.includes(region) ? postgresLine({ controllers }, region) : 'no replica here'}`,
  ]
}

function witnessLines(status: ReferenceStatus, witness: Region): string[] {
  return [
    `witness ${witness} (votes, stores no data)`,
    `  containers  ${containersLine(status, witness)}`,
    `  controller  ${controllerLine(status.controllers.find((each) => each.region === witness))}`,
    '',
  ]
}

/** `healthy`, `dormant`, or else Docker's state or health. */
function conditionOf(status: Status, facts: ContainerFacts): string {
  const dormant = 'standbys' in status ? dormantTargets(status.topology, status.standbys) : jobsOf(status.topology)
  if (['exited', 'created'].includes(facts.state) && includesTarget(dormant, facts)) return 'dormant'
  return facts.state === 'running' ? (facts.health ?? 'healthy') : facts.state
}

/** A pod is shown only if it is not running. */
function containersLine(status: Status, site: Site | null): string {
  const { containers, topology } = status
  const describe = (facts: ContainerFacts): readonly string[] => {
    const condition = conditionOf(status, facts)
    if (condition === 'healthy') return findService(topology, facts)?.kind === 'pod' ? [] : [facts.service]
    return [`${facts.service} (${condition === 'dormant' ? condition : condition.toUpperCase()})`]
  }
  return containers.flatMap((each) => (each.site === site ? describe(each) : [])).join(' ') || 'none'
}

function controllerLine(controller: ReferenceStatus['controllers'][number] | undefined): string {
  const status = controller?.status ?? null
  if (status === null) return `not responding: ${controller?.reason ?? 'unknown'}`
  const epoch =
    status.epoch === null
      ? 'no epoch'
      : `epoch ${status.epoch.epoch} ${status.epoch.state}, primary ${status.epoch.primary ?? 'none'}${describeSoloCommit(status.epoch)}${status.holdsEpoch ? ', leader' : ''}`
  const etcd = status.etcd.reachable ? `etcd leader ${status.etcd.leader ?? 'none'}` : 'etcd unreachable'
  const suspects = status.suspects.map(({ region, why }) => `suspects ${region}: ${why}`)
  return [epoch, etcd, ...suspects].join('; ')
}

function describeSoloCommit({ alone, primary }: EpochRecord): string {
  if (alone === null) return ''
  return alone === primary ? ', which commits alone: the other region is behind' : `; ${alone} must recover first`
}

function isPostgresDormant({ topology, standbys }: ReferenceStatus, site: Region): boolean {
  return includesTarget(dormantTargets(topology, standbys), { site, service: 'postgres' })
}

/** Describes Postgres from the most recent agent heartbeat that any controller has received. */
function postgresLine(status: Pick<ReferenceStatus, 'controllers'>, region: Site): string {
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

function isNearlyFull({ room, topology }: ReferenceStatus, region: Region): boolean {
  const { redis = null, disk = null } = room?.[region] ?? {}
  return (
    (redis !== null && redis.usedBytes > nearlyFull * redis.limitBytes) ||
    (disk !== null && disk.freeBytes < (topology.disk === null ? minFreeBytes : (1 - nearlyFull) * disk.sizeBytes))
  )
}

/** Describes Redis memory and disk usage, which grow with every drill. */
function capacityLine({ room, topology, standbys }: ReferenceStatus, region: Region): string {
  const { redis = null, disk = null } = room?.[region] ?? {}
  const running = withoutDormant(topology, dormantTargets(topology, standbys))
  const unknown = regionsWith(running, 'redis').includes(region) ? 'Redis usage unknown' : 'no Redis runs here'
  return [
    redis === null ? unknown : `Redis uses ${formatMegabytes(redis.usedBytes)} of ${formatMegabytes(redis.limitBytes)}`,
    disk === null
      ? 'disk usage unknown'
      : `disk has ${formatMegabytes(disk.freeBytes)} free of ${formatMegabytes(disk.sizeBytes)}`,
  ].join('; ')
}

function faultLines(status: WorldStatus): string[] {
  if (status.faults === null) return [`faults unknown: ${status.wanReason}`]
  if (status.faults.length === 0) return ['no active faults']
  const where = formatWorldFlag(status.world)
  return [
    `active faults (to heal: ./firedrill fault heal${where}):`,
    ...indentedColumns(status.faults.map((fault) => faultRow(fault, status.nowNs))),
  ]
}
