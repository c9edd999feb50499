// Client for the WAN's API: clock, links, ledger and fence device.
import { hostsReply } from '#protocol/hosts.ts'
import { z } from 'zod'
import {
  clockReply,
  counters,
  ledgerHistory,
  ledgerReply,
  linkReply,
  linksReply,
  fenceState,
  renewReply,
  type Counters,
  type FenceState,
  type LedgerEntry,
  type LedgerHistory,
  type LinkChange,
  type LinksReply,
} from '#protocol/wan.ts'
import { wanSnapshot, type WanSnapshot } from '#protocol/wan-snapshot.ts'
import type { RunningWorld } from './running-world.ts'

const timeoutMs = 3000
const anything = z.unknown()

/** Monotonic ns of the hub, which the WAN and the load clients share. */
export async function clockNs(world: Pick<RunningWorld, 'gateway'>, withinMs = timeoutMs): Promise<bigint> {
  const reply = await world.gateway.wan({ method: 'GET', path: '/clock', reply: clockReply, timeoutMs: withinMs })
  return BigInt(reply.monotonicNs)
}

/** Runs `work` between two readings of the WAN's clock: the effect lies somewhere between them. */
export async function timeOnWanClock(
  world: RunningWorld,
  work: () => Promise<unknown>,
): Promise<{ readonly firstNs: bigint; readonly lastNs: bigint }> {
  const firstNs = await clockNs(world)
  await work()
  return { firstNs, lastNs: await clockNs(world) }
}

/** Applies all changes at one instant. @returns that instant */
export async function changeLinks(world: RunningWorld, changes: readonly LinkChange[]): Promise<bigint> {
  const reply = await world.gateway.wan({
    method: 'POST',
    path: '/links',
    body: { changes },
    reply: linkReply,
    timeoutMs,
  })
  return BigInt(reply.atNs)
}

/** Removes all changes with this ID, if any. @returns the time of the removal */
export async function removeLinkChange(world: RunningWorld, id: string): Promise<bigint> {
  const path = `/links/${encodeURIComponent(id)}`
  const { atNs } = await world.gateway.wan({ method: 'DELETE', path, reply: linkReply, timeoutMs })
  return BigInt(atNs)
}

/** @throws Error if the WAN does not respond within `withinMs` */
export async function readSnapshot(world: RunningWorld, withinMs = timeoutMs): Promise<WanSnapshot> {
  return world.gateway.wan({ method: 'GET', path: '/snapshot', reply: wanSnapshot, timeoutMs: withinMs })
}

/** Returns the link changes and the resulting link settings. */
export async function readLinksState(world: RunningWorld): Promise<LinksReply> {
  return world.gateway.wan({ method: 'GET', path: '/links', reply: linksReply, timeoutMs })
}

/** Every change of links that is neither healed nor expired, base excluded. */
export async function linkChanges(world: RunningWorld): Promise<readonly LinkChange[]> {
  return (await readLinksState(world)).layers.filter((change) => change.id !== 'base')
}

export async function linkCounters(world: RunningWorld): Promise<Counters> {
  return world.gateway.wan({ method: 'GET', path: '/counters', reply: counters, timeoutMs })
}

export async function writeLedgerEntry(world: RunningWorld, entry: LedgerEntry): Promise<void> {
  const path = `/ledger/${encodeURIComponent(entry.id)}`
  await world.gateway.wan({ method: 'PUT', path, body: entry, reply: anything, timeoutMs })
}

export async function deleteLedgerEntry(world: RunningWorld, id: string): Promise<void> {
  await world.gateway.wan({ method: 'DELETE', path: `/ledger/${encodeURIComponent(id)}`, reply: anything, timeoutMs })
}

/** Marks a fault as being healed, so that other healers ignore its claims. @returns the updated ledger */
export async function markHealing(world: RunningWorld, id: string): Promise<readonly LedgerEntry[]> {
  const path = `/ledger/${encodeURIComponent(id)}/healing`
  return (await world.gateway.wan({ method: 'POST', path, reply: ledgerReply, timeoutMs })).entries
}

/** @returns false if there is no such entry */
export async function renewLedgerEntry(world: RunningWorld, id: string, expiresInMs: number): Promise<boolean> {
  const path = `/ledger/${encodeURIComponent(id)}/renew`
  return (await world.gateway.wan({ method: 'POST', path, body: { expiresInMs }, reply: renewReply, timeoutMs }))
    .renewed
}

export async function readLedger(world: RunningWorld): Promise<readonly LedgerEntry[]> {
  return (await readLedgerHistory(world)).entries
}

/** Returns current and past ledger entries. */
export async function readLedgerHistory(world: RunningWorld): Promise<LedgerHistory> {
  return world.gateway.wan({ method: 'GET', path: '/ledger', reply: ledgerHistory, timeoutMs })
}

export async function readFence(world: RunningWorld): Promise<FenceState> {
  return world.gateway.wan({ method: 'GET', path: '/fence', reply: fenceState, timeoutMs })
}

/** Repairs a fence device that chaos has broken. @returns whether it was broken */
export async function repairFenceDevice(world: RunningWorld): Promise<boolean> {
  if ((await readFence(world)).broken === null) return false
  await world.gateway.wan({ method: 'POST', path: '/fence/repair', reply: fenceState, timeoutMs })
  return true
}

export function readHostEstimates({ gateway }: Pick<RunningWorld, 'gateway'>): Promise<z.infer<typeof hostsReply>> {
  return gateway.wan({ method: 'GET', path: '/hosts', reply: hostsReply, timeoutMs })
}
