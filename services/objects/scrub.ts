// Background checks that compare a store's disk with its change log.
import { setTimeout as sleep } from 'node:timers/promises'
import { repeat } from '#util/repeat.ts'
import type { ObjectStore } from './store.ts'

/** Checking a file's metadata takes a few microseconds. A larger bucket takes several rounds. */
const metadataCheck = { pauseMs: 1000, files: 2000 }
/** Finds corruption that leaves the metadata unchanged. The limits keep it below 1% of a core. */
const checksumScrub = { pauseMs: 60_000, bytesPerMs: 2000, minMsPerFile: 100 }

export function startScrubbing(store: ObjectStore, onError: (error: unknown) => void): void {
  let unchecked: string[] = []
  repeat({ everyMs: metadataCheck.pauseMs, immediate: true, fixedDelay: true }, () => {
    if (unchecked.length === 0) unchecked = [...store.changes.liveKeys()]
    return store.check(unchecked.splice(-metadataCheck.files)).catch(onError)
  })
  repeat({ everyMs: checksumScrub.pauseMs, immediate: true, fixedDelay: true }, async () => {
    for (const { key, bytes } of store.intact('')) {
      await sleep(Math.max(checksumScrub.minMsPerFile, bytes / checksumScrub.bytesPerMs))
      await store.verify(key).catch(onError)
    }
  })
}
