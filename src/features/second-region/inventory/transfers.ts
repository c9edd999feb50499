// Tells the inventory how each part reaches the other region, and observes whether a store's successor has taken over.
import type { Transfer } from '#schema/record/app-state.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { type CopiedPath, regionB, type SecondRegion } from '../topology.ts'
import type { Region } from '#schema/topology/sites.ts'
import { isWithinPath } from '#util/paths.ts'
import type { ReplicatedStore } from '../operator/replicas.ts'

/** The backup of a drill, which firedrill's dumps are unless the team has its own. */
export function backupTransferOf({ intervalMs }: SecondRegion, { backup }: Runbook): Transfer {
  return { method: 'backup', intervalMs, region: regionB, isOwn: backup !== undefined }
}

/** Only the team's own backup can bring a part that is not copied. */
function transferBy(copy: CopiedPath | undefined, secondRegion: SecondRegion, runbook: Runbook): Transfer {
  if (copy !== undefined) return { method: 'copy', intervalMs: secondRegion.intervalMs }
  return runbook.backup === undefined ? { method: 'none' } : backupTransferOf(secondRegion, runbook)
}

export function transferOfFiles(secondRegion: SecondRegion, runbook: Runbook, service: string, path: string): Transfer {
  const isWithin = (folder: string): boolean => isWithinPath(folder, path)
  const covering = secondRegion.copies.find(
    (copy) => copy.service === service && isWithin(copy.path) && !copy.skipped?.some(isWithin),
  )
  return transferBy(covering, secondRegion, runbook)
}

/** The transfer of a store that has neither a replica nor a dump. A copy of one of its other mounts does not count. */
export function transferOfStore(
  secondRegion: SecondRegion,
  runbook: Runbook,
  store: string,
  otherMounts: readonly Readonly<{ path: string }>[] = [],
): Transfer {
  const ofStore = secondRegion.copies.find(
    ({ service, path }) => service === store && !otherMounts.some((mount) => isWithinPath(mount.path, path)),
  )
  return transferBy(ofStore, secondRegion, runbook)
}

/** Asks the successor, because a recovery plan may lack the step that promotes it. */
export async function observeReplica(store: Pick<ReplicatedStore, 'acceptsWrites'>, region: Region) {
  // A server that does not answer leaves the question open, and the judge does not count it as verified.
  const hasTakenOver = await store.acceptsWrites(region).catch(() => undefined)
  return { method: 'replica', region, hasTakenOver } as const satisfies Transfer
}
