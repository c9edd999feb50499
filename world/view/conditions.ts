// When a world is healthy, and when a failover is complete: pure judgements of what controllers, agents and apps say.
import type { AgentStatus } from '#protocol/agent.ts'
import type { ControllerStatus } from '#protocol/controller.ts'
import { lsnToBigInt, type EpochRecord } from '#protocol/epoch.ts'
import { entriesOf, namesOf, valueOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, storeLabels } from '#protocol/stores.ts'
import type { Target } from '../running-world.ts'
import { isAmong } from './sizes.ts'

/** Null for whoever did not answer. */
export interface WorldView {
  readonly controllers: Readonly<Record<Region, ControllerStatus | null>>
  /** From here on of the data set's replicas alone: the other sites only vote. */
  readonly agents: Readonly<Record<Region, AgentStatus | null>>
  /** Answers of the apps' readiness checks. */
  readonly readyForReads: Readonly<Record<Region, boolean>>
  readonly readyForWrites: Readonly<Record<Region, boolean>>
  /** Those that did not answer their probe, or said that they are not ready. */
  readonly unreadyStores: Readonly<Record<Region, readonly DerivedStore[]>>
  /** Age of the oldest event that a region's relay has sent and that isn't known in every region's Kafka; null: none is relayed. */
  readonly relayBehindMs: Readonly<Record<Region, number | null>>
  readonly sizes: Sizes
  /** What keeps the primary's data from being safe in every region's object store; empty also in a world without backups. */
  readonly unarchived: readonly string[]
}

export type ControllersView = Pick<WorldView, 'controllers'>

/** What the provisioner says. All are empty in a pattern of one size. */
export interface Sizes {
  /** Regions that could be at their standby size, and are not. */
  readonly full: readonly Region[]
  /** Containers that are stopped on purpose. */
  readonly dormant: readonly Target[]
  /** What is ordered and not done, one sentence each. */
  readonly missing: readonly string[]
}

const largestLagBytes = 1_048_576n
/** A move hands over what is not confirmed everywhere, and the new primary sends all of it again. */
const longestBehindMs = 3000

/** The highest epoch record that any controller knows. */
export function currentEpoch(view: ControllersView): EpochRecord | null {
  return Object.values(view.controllers)
    .map((status) => status?.epoch ?? null)
    .reduce(
      (best, each) =>
        each !== null &&
        (best === null || each.epoch > best.epoch || (each.epoch === best.epoch && each.state === 'active'))
          ? each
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
  const agent = valueOf(view.agents, region)
  const missing: string[] = []
  const isDormant = isAmong(view.sizes.dormant, { site: region, service: 'gate' })
  if (!view.readyForReads[region] && !isDormant) missing.push(`gate.${region} is not ready`)
  for (const store of valueOf(view.unreadyStores, region))
    missing.push(`${storeLabels[store]} of ${region} is not ready`)
  if (isAmong(view.sizes.dormant, { site: region, service: 'postgres' })) return missing
  if (agent === null) return [...missing, `the agent of ${region} does not answer`]
  if (region === primary) return missing
  if (!agent.consistent) missing.push(`Postgres of ${region} is incomplete`)
  if (agent.empty) missing.push(`Postgres of ${region} has lost its disk and is no copy of the primary yet`)
  if (agent.state !== 'standby' || agent.following !== primary || !agent.streaming)
    missing.push(`Postgres of ${region} is ${agent.state} and follows ${agent.following ?? 'nobody'}`)
  const flushLsn = primaryStatus.followers.find((each) => each.region === region)?.flushLsn ?? null
  const end = primaryStatus.position?.lsn ?? null
  if (flushLsn === null || end === null) missing.push(`the primary does not see ${region} stream`)
  else if (lsnToBigInt(end) - lsnToBigInt(flushLsn) > largestLagBytes) missing.push(`Postgres of ${region} lags`)
  return missing
}

/** What is missing until the world is healthy: one primary, everybody streaming from it, every service there. Empty: whole. */
export function missingForHealthy(view: WorldView): readonly string[] {
  const primary = currentPrimary(view)
  if (primary === null) return ['no epoch is active']
  const primaryStatus = valueOf(view.agents, primary)
  if (primaryStatus === null) return [`the agent of primary ${primary} does not answer`]
  const missing = [...view.sizes.missing, ...view.unarchived]
  if (primaryStatus.state !== 'primary' || !primaryStatus.epochCommitted)
    missing.push(`Postgres of ${primary} is ${primaryStatus.state}`)
  if (!view.readyForWrites[primary]) missing.push(`gate.${primary} is not ready for writes`)
  if (currentEpoch(view)?.alone === primary) missing.push(`Postgres of ${primary} commits alone`)
  const behindMs = valueOf(view.relayBehindMs, primary)
  if (behindMs === null) missing.push(`gate.${primary} relays no events`)
  // A dormant Kafka gets no event.
  else if (behindMs > longestBehindMs && !view.sizes.dormant.some(({ service }) => service === 'kafka'))
    missing.push(`some region's Kafka lacks events of the last ${Math.round(behindMs / 1000)} s`)
  for (const [region, status] of entriesOf(view.controllers)) {
    if (region !== primary && view.readyForWrites[region]) missing.push(`gate.${region} takes writes and should not`)
    if (status === null) missing.push(`controller.${region} does not answer`)
    else if (status.busy !== null) missing.push(`controller.${region} is busy with a ${status.busy}`)
  }
  return [...missing, ...namesOf(view.agents).flatMap((region) => missingOf(view, region, primary, primaryStatus))]
}

/** What differs from a fresh world: it is healthy, home is primary, and the others are at their standby size. */
export function missingForFresh(view: WorldView, home: Region): readonly string[] {
  const primary = currentPrimary(view)
  const moved = primary !== null && primary !== home ? [`${primary} is primary, home is ${home}`] : []
  const large = view.sizes.full.filter((region) => region !== home).map((region) => `region ${region} is at full size`)
  return [...moved, ...missingForHealthy(view), ...large]
}

/** The highest epoch that is known: a view in which no controller answers knows less than was known before. */
export function highestEpoch(view: ControllersView, known: number): number {
  return Math.max(known, currentEpoch(view)?.epoch ?? 0)
}

/** Whether the primary of the current epoch takes writes. */
export function takesWrites(view: WorldView): boolean {
  const primary = currentPrimary(view)
  return primary !== null && view.readyForWrites[primary] === true
}

/** Whether an epoch above `epoch` is active. */
export function failoverComplete(view: ControllersView, epoch: number): boolean {
  const record = currentEpoch(view)
  return record !== null && record.epoch > epoch && record.state === 'active'
}
