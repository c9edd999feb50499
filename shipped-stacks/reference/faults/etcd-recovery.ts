// Checks that a region's etcd member has rejoined after the loss of its disk.
import { majorityOf } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { servicePorts } from '#services/shared/ports.ts'
import type { ReferenceWorld } from '../control/data-set-view.ts'
import { reachableRegions } from './stores.ts'

const requestTimeoutMs = 2000

/** Returns the leader ID that a member reports: null if it has no leader, undefined if it does not respond. */
async function queryLeader(world: ReferenceWorld, region: Region): Promise<string | null | undefined> {
  const forward = await world.gateway.forward(`etcd.${region}`, servicePorts.etcd)
  // Imported lazily to keep CLI startup fast.
  const { Etcd } = await import('#services/shared/clients/etcd.ts')
  const etcd = new Etcd([`127.0.0.1:${forward.port}`], () => performance.now())
  try {
    return await etcd.leader(requestTimeoutMs)
  } catch {
    return undefined
  } finally {
    await etcd.close()
    await forward.close()
  }
}

/** Returns evidence once the member has rejoined the cluster, or is only blocked by other faults; otherwise null. */
export async function checkMemberRecovered(
  world: ReferenceWorld,
  region: Region,
  running: ReadonlySet<string>,
): Promise<string | null> {
  const leader = await queryLeader(world, region)
  if (leader === undefined) return null
  if (leader !== null) return `etcd.${region} responds and has a leader`
  const reached = await reachableRegions(world, region, 'control')
  const peers = reached.filter((other) => running.has(`etcd.${other}`)).length
  return peers + 1 < majorityOf(world.topology)
    ? `etcd.${region} responds; other faults leave it without a quorum`
    : null
}
