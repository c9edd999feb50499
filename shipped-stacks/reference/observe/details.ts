// The reference stack's part of `firedrill status`: epochs, replication, backups and capacity.
import { electorateOf, mapSites } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { DetailRow, StackDetails } from '#schema/world/stack-state.ts'
import { formatMegabytes } from '#schema/values.ts'
import type { ControllerStatus } from '#services/shared/reference/controller.ts'
import type { EpochRecord } from '#services/shared/reference/epoch.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { readWorldCapacity, type WorldCapacity } from '../control/capacity.ts'
import { type DataSetView, dataSetViews, type ReferenceWorld } from '../control/data-set-view.ts'
import { describeDiskLoss } from '../control/disk-loss.ts'
import { formatPendingOperation, readPendingOperations } from '../control/pending-operations.ts'
import { assessRecovery, describeWindow, readRecoveryWindows } from '../control/recovery-windows.ts'
import { readStandbyRegions } from '../control/sizes.ts'
import { readControllersView, unmetArchiveConditions } from '../control/view-world.ts'
import { configuredRole } from '../deployment/services.ts'

const timeoutMs = 2500
const nearlyFull = 0.8
const minFreeBytes = 2 * 2 ** 30

export async function readDetails(world: ReferenceWorld): Promise<StackDetails> {
  const { topology } = world
  const views = dataSetViews(world)
  const [dataSets, capacity, standbys, pending] = await Promise.all([
    Promise.all(views.map((view) => readDataSet(view, views.length === 1 ? '' : `${view.dataSet.name}: `))),
    readWorldCapacity(world),
    readStandbyRegions(world).catch((): Region[] => []),
    readPendingOperations(world).catch(() => []),
  ])
  const full = topology.regions.filter((region) => isNearlyFull(topology, capacity, region))
  const warnings = [
    ...pending.map((operation) => `PENDING: ${formatPendingOperation(operation)}`),
    ...dataSets.flatMap((dataSet) => dataSet.warnings),
    ...full.map((region) => `NEARLY FULL: region ${region}; recreate the world soon`),
  ]
  const sites = mapSites(electorateOf(topology), (site) => {
    const rows = dataSets.flatMap((dataSet) => dataSet.sites[site] ?? [])
    if (site === topology.witness) return rows
    const size = standbys.includes(site) ? ', at its standby size' : ''
    rows.push(['designed', configuredRole(site, topology.home) + size], ['capacity', describeCapacity(capacity, site)])
    return rows
  })
  return { warnings, notes: dataSets.flatMap((dataSet) => dataSet.notes), sites }
}

/** @param prefix names the data set in a world that has several */
async function readDataSet(view: DataSetView, prefix: string): Promise<StackDetails> {
  const { topology } = view.world
  const [{ controllers }, diskLoss, windows] = await Promise.all([
    readControllersView(view),
    describeDiskLoss(view),
    readRecoveryWindows(view, timeoutMs),
  ])
  const { risks, notes } = assessRecovery(windows)
  const statuses = Object.values(controllers).flatMap((status) => status ?? [])
  const primary = statuses.find(({ holdsEpoch }) => holdsEpoch)?.epoch?.primary ?? null
  const unarchived = primary === null ? [] : await unmetArchiveConditions(view, primary)
  const warnings = [...unarchived, ...risks].map((risk) => `AT RISK: ${prefix}${risk}`)
  if (diskLoss !== null) warnings.unshift(diskLoss)
  const sites = mapSites(electorateOf(view.topology), (site) => {
    const rows: DetailRow[] = [['controller', prefix + describeController(controllers[site] ?? null)]]
    if (view.topology.regions.includes(site)) rows.push(['postgres', prefix + describePostgres(statuses, site)])
    if (topology.backups && site !== topology.witness) {
      const window = windows.find(({ region }) => region === site)
      rows.push(['backups', prefix + (window ? describeWindow(window) : 'the object store is not responding')])
    }
    return rows
  })
  return { warnings, notes: notes.map((note) => prefix + note), sites }
}

function describeController(status: ControllerStatus | null): string {
  if (status === null) return 'not responding'
  const epoch = describeEpoch(status.epoch) + (status.holdsEpoch ? ', leader' : '')
  const etcd = status.etcd.reachable ? `etcd leader ${status.etcd.leader ?? 'none'}` : 'etcd unreachable'
  const suspects = status.suspects.map(({ region, why }) => `suspects ${region}: ${why}`)
  return [epoch, etcd, ...suspects].join('; ')
}

function describeEpoch(record: EpochRecord | null): string {
  if (record === null) return 'no epoch'
  const { epoch, state, primary, alone } = record
  const text = `epoch ${epoch} ${state}, primary ${primary ?? 'none'}`
  if (alone === null) return text
  if (alone === primary) return `${text}, which commits alone: the other region is behind`
  return `${text}; ${alone} must recover first`
}

/** Uses the most recent agent heartbeat that any controller has received. */
function describePostgres(controllers: readonly ControllerStatus[], region: Region): string {
  const [received] = controllers
    .flatMap(({ agents }) => agents)
    .filter((agent) => agent.region === region && agent.status !== null && agent.receivedMsAgo !== null)
    .sort((left, right) => (left.receivedMsAgo ?? 0) - (right.receivedMsAgo ?? 0))
  if (!received?.status) return 'no heartbeat from its agent'
  const { state, promised, position, followers, following, consistent, empty } = received.status
  const parts = [state, `promised ${promised}`]
  parts.push(position === null ? 'position unknown' : `at ${position.lsn} of epoch ${position.epoch}`)
  if (state === 'primary')
    parts.push(`followed by ${followers.map((follower) => follower.region).join(', ') || 'nobody'}`)
  else parts.push(`follows ${following ?? 'nobody'}`)
  if (!consistent) parts.push('incomplete')
  else if (empty) parts.push('new empty disk')
  const ageMs = received.receivedMsAgo ?? 0
  if (ageMs > 1000) parts.push(`last heartbeat ${Math.round(ageMs / 1000)} s ago`)
  return parts.join(', ')
}

function isNearlyFull(topology: ReferenceTopology, capacity: WorldCapacity, region: Region): boolean {
  const { redis = null, disk = null } = capacity[region] ?? {}
  return (
    (redis !== null && redis.usedBytes > nearlyFull * redis.limitBytes) ||
    (disk !== null &&
      disk.freeBytes < (topology.disks === undefined ? minFreeBytes : (1 - nearlyFull) * disk.sizeBytes))
  )
}

/** Redis memory and disk usage grow with every drill. Omits a store that is absent or does not respond. */
function describeCapacity(capacity: WorldCapacity, region: Region): string {
  const { redis, disk } = capacity[region] ?? {}
  const parts: string[] = []
  if (redis) parts.push(`Redis uses ${formatMegabytes(redis.usedBytes)} of ${formatMegabytes(redis.limitBytes)}`)
  if (disk) parts.push(`disk has ${formatMegabytes(disk.freeBytes)} free of ${formatMegabytes(disk.sizeBytes)}`)
  return parts.join('; ') || 'unknown'
}
