// Repairs the first WAL segment of a timeline after an interrupted stream.
// That segment repeats its parent's WAL up to the fork, and a standby streams it from its beginning. Postgres reads the
// segment of the newest timeline, so a partial copy hides WAL that the node has already confirmed: a promotion panics,
// and a restart stops replaying too early (XLogFileReadAnyTLI in xlogrecovery.c).
import { open, readdir, readFile } from 'node:fs/promises'
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import { segmentBytes, segmentName } from '#services/shared/reference/wal.ts'
import { hasPagesBefore } from './core/wal-records.ts'

/**
 * Copies the WAL before each fork from the parent timeline where it is missing. No walreceiver may be running.
 * @param folder pg_wal
 */
export async function completeForkSegments(folder: string): Promise<void> {
  const names = (await readdir(folder)).toSorted()
  const newest = names.findLast((name) => /^[\dA-F]{8}\.history$/.test(name))
  if (newest === undefined) return
  // Each line has an ancestor, and the LSN at which the next timeline forked from it.
  const lines = [...(await readFile(`${folder}/${newest}`, 'utf8')).matchAll(/^(\d+)\t(\S+)/gm)]
  const timelines = [...lines.map(([, ancestor]) => Number(ancestor)), Number.parseInt(newest, 16)]
  for (const [index, [, , lsn]] of lines.entries()) {
    const forkLsn = Number(lsnToBigInt(lsn!))
    const nameIn = (timeline: number): string => segmentName(timeline, Math.floor(forkLsn / segmentBytes))
    const child = nameIn(timelines[index + 1]!)
    const ancestors = timelines.slice(0, index + 1).map(nameIn)
    const parent = ancestors.findLast((name) => names.includes(name))
    if (parent !== undefined && names.includes(child))
      await copyBeforeFork(`${folder}/${parent}`, `${folder}/${child}`, forkLsn).catch(ignoreRecycled)
  }
}

async function copyBeforeFork(parentPath: string, childPath: string, forkLsn: number): Promise<void> {
  if (hasPagesBefore(await readFile(childPath), forkLsn)) return
  const parent = await readFile(parentPath)
  if (!hasPagesBefore(parent, forkLsn)) return
  await using child = await open(childPath, 'r+')
  await child.writeFile(parent.subarray(0, forkLsn % segmentBytes))
  await child.sync()
}

/** A restartpoint may recycle a segment that is no longer needed. */
function ignoreRecycled(error: NodeJS.ErrnoException): void {
  if (error.code !== 'ENOENT') throw error
}
