// Health and failover conditions, evaluated on a snapshot of the controllers, agents and gates. Pure.
import type { AgentStatus } from '#services/shared/reference/agent.ts'
import type { ControllerStatus } from '#services/shared/reference/controller.ts'
import { type EpochRecord, lsnToBigInt } from '#services/shared/reference/epoch.ts'
import { siteEntries, siteKeys, valueForSite } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type DerivedStore, storeLabels } from '#services/shared/reference/stores.ts'
import { includesTarget, type Target } from '#schema/topology/service.ts'

/** A snapshot of one data set. A status is null if its process did not respond. */
export interface WorldView {
  readonly controllers: Readonly<Record<Region, ControllerStatus | null>>
  /** This and the following fields do not cover the witness. */
  readonly agents: Readonly<Record<Region, AgentStatus | null>>
  /** Results of the gates' readiness checks. */
  readonly readyForReads: Readonly<Record<Region, boolean>>
  readonly readyForWrites: Readonly<Record<Region, boolean>>
  /** Stores that failed their readiness probe or did not respond. */
  readonly unreadyStores: Readonly<Record<Region, readonly DerivedStore[]>>
  /** Age of the oldest relayed event not yet confirmed in every region's Kafka. Null if the region is not relaying. */
  readonly relayBehindMs: Readonly<Record<Region, number | null>>
  readonly sizes: RegionSizes
  /** Reasons why the primary's data is not yet in every region's object store. Empty without object stores. */
  readonly unarchived: readonly string[]
}

export type ControllersView = Pick<WorldView, 'controllers'>

/** The provisioner's state. All lists are empty for a pattern without a standby size. */
export interface RegionSizes {
  /** Regions at full size. */
  readonly full: readonly Region[]
  /** Containers that are stopped on purpose. */
  readonly dormant: readonly Target[]
  /** One message per pending provisioning request. */
  readonly missing: readonly string[]
}

const largestLagBytes = 1_048_576n
/** Limits the backlog of unconfirmed events, all of which a new primary has to resend. */
const longestBehindMs = 3000

/** The highest epoch record that any controller knows. */
export function currentEpoch(view: ControllersView): EpochRecord | null {
  return Object.values(view.controllers)
    .map((status) => status?.epoch ?? null)
    .reduce(
      (best, record) =>
        record !== null &&
        (best === null || record.epoch > best.epoch || (record.epoch === best.epoch && record.state === 'active'))
          ? record
          : best,
      null,
    )
}

/** The primary of the current epoch, once it is active. */
export function currentPrimary(view: ControllersView): Region | null {
  const record = currentEpoch(view)
  return record?.state === 'active' ? record.primary : null
}

function missingOf(view: WorldView, region: Region, primary: Region, primaryStatus: AgentStatus): readonly string[] {
  const agent = valueForSite(view.agents, region)
  const missing: string[] = []
  const isDormant = includesTarget(view.sizes.dormant, { site: region, service: 'gate' })
  if (!view.readyForReads[region] && !isDormant) missing.push(`gate.${region} is not ready`)
  for (const store of valueForSite(view.unreadyStores, region))
    missing.push(`${storeLabels[store]} of ${region} is not ready`)
  if (includesTarget(view.sizes.dormant, { site: region, service: 'postgres' })) return missing
  if (agent === null) return [...missing, `the agent of ${region} is not responding`]
  if (region === primary) return missing
  if (!agent.consistent) missing.push(`Postgres of ${region} is incomplete`)
  if (agent.empty) missing.push(`Postgres of ${region} has lost its disk and has not been rebuilt yet`)
  if (agent.state !== 'standby' || agent.following !== primary || !agent.streaming)
    missing.push(`Postgres of ${region} is ${agent.state} and follows ${agent.following ?? 'no primary'}`)
  const flushLsn = primaryStatus.followers.find((follower) => follower.region === region)?.flushLsn ?? null
  const end = primaryStatus.position?.lsn ?? null
  if (flushLsn === null || end === null) missing.push(`the primary has no replication stream to ${region}`)
  else if (lsnToBigInt(end) - lsnToBigInt(flushLsn) > largestLagBytes) missing.push(`Postgres of ${region} lags`)
  return missing
}

/** Lists unmet health conditions: one primary, all standbys streaming, all services ready. Empty if healthy. */
export function unmetHealthConditions(view: WorldView): readonly string[] {
  const primary = currentPrimary(view)
  if (primary === null) return ['no epoch is active']
  const primaryStatus = valueForSite(view.agents, primary)
  if (primaryStatus === null) return [`the agent of primary ${primary} is not responding`]
  const missing = [...view.sizes.missing, ...view.unarchived]
  if (primaryStatus.state !== 'primary' || !primaryStatus.epochCommitted)
    missing.push(`Postgres of ${primary} is ${primaryStatus.state}`)
  if (!view.readyForWrites[primary]) missing.push(`gate.${primary} is not ready for writes`)
  if (currentEpoch(view)?.alone === primary) missing.push(`Postgres of ${primary} commits without a standby`)
  const behindMs = valueForSite(view.relayBehindMs, primary)
  if (behindMs === null) missing.push(`gate.${primary} is not sending events to Kafka`)
  // A dormant Kafka gets no event.
  else if (behindMs > longestBehindMs && !view.sizes.dormant.some(({ service }) => service === 'kafka'))
    missing.push(`a region's Kafka is missing events from the last ${Math.round(behindMs / 1000)} s`)
  for (const [region, status] of siteEntries(view.controllers)) {
    if (region !== primary && view.readyForWrites[region])
      missing.push(`gate.${region} accepts writes outside the primary's region`)
    if (status === null) missing.push(`controller.${region} is not responding`)
    else if (status.move !== null) missing.push(`controller.${region} is busy with a ${status.move.kind}`)
  }
  return [...missing, ...siteKeys(view.agents).flatMap((region) => missingOf(view, region, primary, primaryStatus))]
}

/** Like `unmetHealthConditions`, but also requires the primary in `home` and the other regions at standby size. */
export function unmetFreshWorldConditions(view: WorldView, home: Region): readonly string[] {
  const primary = currentPrimary(view)
  const moved = primary !== null && primary !== home ? [`${primary} is primary, home is ${home}`] : []
  const large = view.sizes.full.filter((region) => region !== home).map((region) => `region ${region} is at full size`)
  return [...moved, ...unmetHealthConditions(view), ...large]
}

/** Whether the primary of the current epoch takes writes. */
export function acceptsWrites(view: WorldView): boolean {
  const primary = currentPrimary(view)
  return primary !== null && view.readyForWrites[primary] === true
}
