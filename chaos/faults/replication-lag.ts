// Makes a standby lag by limiting the bandwidth of its WAL stream without breaking the connection. With `commit: quorum`,
// one more failure then blocks writes until it catches up. With `commit: async`, promoting it loses the missing WAL.
import { z } from 'zod'
import { agentCommandBody, awaitLsnReply, type AgentStatus } from '#protocol/agent.ts'
import { lsnFromBigInt, lsnToBigInt } from '#protocol/epoch.ts'
import { otherRegions } from '#protocol/layout.ts'
import { type Region, regionName } from '#protocol/sites.ts'
import type { LedgerEntry } from '#protocol/wan.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { findPrimary, nodeStatus } from '../proof/containers.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { faultDurationMs } from '../lease.ts'
import { linkFaultStatus } from '../proof/snapshot.ts'
import { linkName, regionOf } from '../proof/targets.ts'
import { changeLinks, linkChanges, removeLinkChange } from '#world/view/wan-calls.ts'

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
async function writeWal(world: RunningWorld, primary: Region, bytes: number): Promise<void> {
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

async function prove(world: RunningWorld, entry: LedgerEntry): Promise<string> {
  const { region, bandwidthBps } = lagDetail.parse(entry.detail)
  const primary = await findPrimary(world)
  if (primary === null || primary.region === region)
    throw new FaultUnproven(
      `region ${region} is not a standby: ${primary === null ? 'there is no primary' : 'it is the primary'}`,
    )
  const beganMs = performance.now()
  let hasWritten = false
  const primaryPositions: { readonly atMs: number; readonly lsn: bigint }[] = []
  while (performance.now() - beganMs < proofMs) {
    const nowMs = performance.now()
    const [ahead, behind] = await Promise.all([nodeStatus(world, primary.region), nodeStatus(world, region)])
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
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs))
  }
  throw new FaultUnproven(
    `region ${region} did not lag at ${bandwidthBps / 1000} kbit/s: it kept up or was not streaming for ${proofMs / 1000} s`,
  )
}

export const replicationLag: FaultHandler<'replication-lag'> = {
  summary: 'make a standby lag by limiting the bandwidth of its WAL stream',
  endsBy: 'the WAN',

  expected: (_, spec) =>
    `WAL reaches ${spec.target} at ${spec.bandwidth / 1000} kbit/s at most, so it falls behind while more than that is written; ` +
    'with commit: quorum, writes depend on the other standbys; with async, a failover to this one loses the missing WAL',

  touches(layout, spec) {
    const region = regionOf(layout, spec.target)
    return otherRegions(layout, region).map((from) => linkName({ from, to: region }))
  },

  requiredContainers: (layout, spec) => [`postgres.${regionOf(layout, spec.target)}`],
  needsFollower: true,
  movesRole: 'never',
  // Link changes stack, and healing one leaves the others in place.
  claims: () => [],

  async impossible(world, spec) {
    const region = regionOf(world.topology, spec.target)
    return (await nodeStatus(world, region))?.state === 'primary'
      ? `region ${region} is the primary and receives no WAL. Choose a standby`
      : null
  },

  detail: (layout, spec) => ({
    region: regionOf(layout, spec.target),
    bandwidthBps: spec.bandwidth,
    expiresInMs: faultDurationMs(spec),
  }),

  async inject(world, entry) {
    const { region, bandwidthBps, expiresInMs } = lagDetail.parse(entry.detail)
    const from = [...otherRegions(world.topology, region)]
    const atNs = await changeLinks(world, [
      { id: entry.id, from, to: [region], class: 'postgres', set: { bandwidthBps }, expiresInMs },
    ])
    return { firstNs: atNs, lastNs: atNs }
  },

  prove,

  endedIn: (_, entry, snapshot) => linkFaultStatus(entry, 1, snapshot),

  heal: (world, entry) => removeLinkChange(world, entry.id),

  async isHealed(world, entry) {
    const { region } = lagDetail.parse(entry.detail)
    const changes = await linkChanges(world)
    if (changes.some((change) => change.id === entry.id)) return null
    const [primary, standby] = [await findPrimary(world), await nodeStatus(world, region)]
    const lsn = primary?.position?.lsn
    const wide = `WAL reaches region ${region} at full speed`
    if (primary === null || lsn === undefined) return `${wide}; there is no primary to catch up with`
    // Any other problem with the standby is not caused by this fault.
    if (standby?.state !== 'standby' || !standby.consistent || standby.empty)
      return `${wide}; its Postgres is ${standby?.state ?? 'unreachable'}`
    const call = {
      method: 'POST',
      path: '/reach',
      body: agentCommandBody(world.dataSet.name, { lsn, withinMs: catchUpMs }),
      reply: awaitLsnReply,
    } as const
    const { reached } = await world.gateway.control(`postgres.${region}`, { ...call, timeoutMs: 2 * catchUpMs })
    return reached ? `${wide}, and it has caught up with ${primary.region} at ${lsn}` : null
  },
}
