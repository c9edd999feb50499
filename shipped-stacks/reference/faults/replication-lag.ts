// Makes a standby lag by limiting the bandwidth of its WAL stream without breaking the connection. With `commit: quorum`,
// one more failure then blocks writes until it catches up. With `commit: async`, promoting it loses the missing WAL.
import { z } from 'zod'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { agentCommandBody, type AgentStatus, awaitLsnReply } from '#services/shared/reference/agent.ts'
import { lsnFromBigInt, lsnToBigInt } from '#services/shared/reference/epoch.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import { type Region, regionName } from '#schema/topology/sites.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { type Fault, FaultUnproven } from '#stacks/plugin.ts'
import { bitsPerSecond, regionTarget } from '#schema/faults/faults.ts'
import { pollFor } from '#util/wait.ts'
import { faultDurationMs } from '#schema/faults/fault-lease.ts'
import { linkFaultStatus } from '#schema/faults/fault-status.ts'
import { regionOf } from '#schema/faults/fault-target.ts'
import { ordersView, type ReferenceWorld } from '../control/data-set-view.ts'
import { findPrimary, nodeStatus } from './stores.ts'

const lagDetail = z.object({ region: regionName, bandwidthBps: z.number(), expiresInMs: z.number() })

const pollIntervalMs = 150
/** A healthy standby replays the primary's WAL within this time. */
const keepsUpMs = 700
const proofMs = 5000
/** Time after which filler WAL is written, because existing writes may not exceed the bandwidth limit. */
const ownWritesMs = 1500
const catchUpMs = 1200
const fillerBytes = { min: 8192, max: 8 * 2 ** 20 }

/** Writes filler WAL, which delays the replication of later commits. */
async function writeWal(world: ReferenceWorld, primary: Region, bytes: number): Promise<void> {
  const statement = `select pg_logical_emit_message(false, 'firedrill', repeat('x', ${bytes}), true)`
  await world.exec({ site: primary, service: 'postgres' }, [
    'psql',
    '-U',
    'agent',
    '-d',
    'firedrill',
    '-qAtXc',
    statement,
  ])
}

const positionOf = (status: AgentStatus | null): bigint | null =>
  status?.position == null ? null : lsnToBigInt(status.position.lsn)

async function prove(world: ReferenceWorld, entry: LedgerEntry): Promise<string> {
  const { region, bandwidthBps } = lagDetail.parse(entry.detail)
  const primary = await findPrimary(ordersView(world))
  if (primary === null || primary.region === region)
    throw new FaultUnproven(
      `region ${region} is not a standby: ${primary === null ? 'there is no primary' : 'it is the primary'}`,
    )
  const beganMs = performance.now()
  let hasWritten = false
  const primaryPositions: { readonly atMs: number; readonly lsn: bigint }[] = []
  const findLag = async (): Promise<string | null> => {
    const nowMs = performance.now()
    const [ahead, behind] = await Promise.all([
      nodeStatus(ordersView(world), primary.region),
      nodeStatus(ordersView(world), region),
    ])
    const [aheadLsn, behindLsn] = [positionOf(ahead), positionOf(behind)]
    const expected = primaryPositions.findLast(({ atMs }) => nowMs - atMs >= keepsUpMs)
    if (aheadLsn !== null && behindLsn !== null) {
      if (expected !== undefined && behindLsn < expected.lsn && behind?.streaming === true)
        return `region ${region} streams from ${primary.region} and is ${aheadLsn - behindLsn} bytes of WAL behind, at ${lsnFromBigInt(behindLsn)}`
      primaryPositions.push({ atMs: nowMs, lsn: aheadLsn })
    }
    if (!hasWritten && nowMs - beganMs > ownWritesMs) {
      hasWritten = true
      const bytes = Math.round(Math.min(fillerBytes.max, Math.max(fillerBytes.min, (bandwidthBps / 8) * 3)))
      await writeWal(world, primary.region, bytes)
    }
    return null
  }
  const proof = await pollFor(findLag, proofMs, pollIntervalMs)
  if (proof !== null) return proof
  throw new FaultUnproven(
    `region ${region} did not lag at ${bandwidthBps / 1000} kbit/s: it kept up or was not streaming for ${proofMs / 1000} s`,
  )
}

/**
 * Postgres sends up to 128 KiB of WAL in one message, which must arrive, with retransmissions, before the walreceiver
 * times out (5 s). At a lower bandwidth the connection keeps breaking and replication makes no progress.
 */
const minReplicationBps = 384e3
const minReplicationMessage =
  'expected at least 384kbit (replication stops at a lower bandwidth; use a partition for that)'

const options = {
  bandwidth: bitsPerSecond
    .refine((bits) => bits >= minReplicationBps, minReplicationMessage)
    .prefault('512kbit')
    .meta({ description: 'Bandwidth available for WAL replication; at least `384kbit`.' }),
}

export const replicationLag: Fault<ReferenceTopology, typeof options> = {
  kind: 'replication-lag',
  target: regionTarget,
  options,
  examples: [{ target: 'region b' }],
  summary: 'make a standby lag by limiting the bandwidth of its WAL stream',
  endsBy: 'the WAN',

  describe: (_, spec) =>
    `WAL reaches ${spec.target} at ${spec.bandwidth / 1000} kbit/s at most, so it falls behind while more than that is written; ` +
    'with commit: quorum, writes depend on the other standbys; with async, a failover to this one loses the missing WAL',

  touches(topology, spec) {
    const region = regionOf(topology, spec.target)
    return otherRegions(topology, region).map((from) => `${from} -> ${region}`)
  },

  async impossible(world, spec) {
    const region = regionOf(world.topology, spec.target)
    return (await nodeStatus(ordersView(world), region))?.state === 'primary'
      ? `region ${region} is the primary and receives no WAL. Choose a standby`
      : null
  },

  detail: (topology, spec) => ({
    region: regionOf(topology, spec.target),
    bandwidthBps: spec.bandwidth,
    expiresInMs: faultDurationMs(spec),
  }),

  async inject(world, entry) {
    const { region, bandwidthBps, expiresInMs } = lagDetail.parse(entry.detail)
    const from = [...otherRegions(world.topology, region)]
    const atNs = await world.wan.changeLinks([
      { id: entry.id, from, to: [region], class: 'replication', set: { bandwidthBps }, expiresInMs },
    ])
    return { firstNs: atNs, lastNs: atNs }
  },

  prove,

  endedIn: (_, entry, snapshot) => linkFaultStatus(entry, 1, snapshot),

  heal: (world, entry) => world.wan.removeLinkChange(entry.id),

  async isHealed(world, entry) {
    const { region } = lagDetail.parse(entry.detail)
    const changes = await world.wan.linkChanges()
    if (changes.some((change) => change.id === entry.id)) return null
    const [primary, standby] = [await findPrimary(ordersView(world)), await nodeStatus(ordersView(world), region)]
    const lsn = primary?.position?.lsn
    const wide = `WAL reaches region ${region} at full speed`
    if (primary === null || lsn === undefined) return `${wide}; there is no primary to catch up with`
    // Any other problem with the standby is not caused by this fault.
    if (standby?.state !== 'standby' || !standby.consistent || standby.empty)
      return `${wide}; its Postgres is ${standby?.state ?? 'unreachable'}`
    const call = {
      method: 'POST',
      path: '/reach',
      body: agentCommandBody(ordersView(world).dataSet.name, { lsn, withinMs: catchUpMs }),
      reply: awaitLsnReply,
    } as const
    const { reached } = await world.gateway.control(`postgres.${region}`, { ...call, timeoutMs: 2 * catchUpMs })
    return reached ? `${wide}, and it has caught up with ${primary.region} at ${lsn}` : null
  },
}
