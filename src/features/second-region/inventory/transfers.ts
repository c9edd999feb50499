// Tells the inventory how each part reaches the other region, and observes whether a store's successor has taken over.
import type { Transfer } from '#schema/record/app-state.ts'
import type { CopiedPath, SecondRegion } from '../topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { isWithinPath } from '#util/paths.ts'
import type { ReplicatedStore } from '../operator/replicas.ts'

function transferBy(copy: CopiedPath | undefined, intervalMs: number): Transfer {
  return copy === undefined ? { method: 'none' } : { method: 'copy', intervalMs }
}

export function transferOfFiles({ copies, intervalMs }: SecondRegion, service: string, path: string): Transfer {
  const isWithin = (folder: string): boolean => isWithinPath(folder, path)
  const covering = copies.find(
    (copy) => copy.service === service && isWithin(copy.path) && !copy.skipped?.some(isWithin),
  )
  return transferBy(covering, intervalMs)
}

/** The transfer of a store that has neither a replica nor a dump. A copy of one of its other mounts does not count. */
export function transferOfStore(
  { copies, intervalMs }: SecondRegion,
  store: string,
  otherMounts: readonly Readonly<{ path: string }>[] = [],
): Transfer {
  const ofStore = copies.find(
    ({ service, path }) => service === store && !otherMounts.some((mount) => isWithinPath(mount.path, path)),
  )
  return transferBy(ofStore, intervalMs)
}

/** Asks the successor, because a recovery plan may lack the step that promotes it or loads its dump. */
export async function observeTransfer(
  { pattern, intervalMs }: SecondRegion,
  store: Pick<ReplicatedStore, 'acceptsWrites' | 'hasLoadedDump'>,
  { region, isFailover }: Readonly<{ region: Region; isFailover: boolean }>,
): Promise<Transfer> {
  // A server that does not answer leaves the question open, and the judge does not count it as verified.
  const unanswered = (): undefined => undefined
  // A planned move uses a replica in every pattern.
  if (pattern === 'backup' && isFailover)
    return { method: 'dump', intervalMs, region, hasTakenOver: await store.hasLoadedDump(region).catch(unanswered) }
  return { method: 'replica', region, hasTakenOver: await store.acceptsWrites(region).catch(unanswered) }
}
