// Verifies and reports a watch from its folder, whether it ended normally or was killed.
import { existsSync } from 'node:fs'
import { open, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { computeJournal } from '#harness/journal/journal.ts'
import { type DrillRecord, emptyFinalReads } from '#harness/measure/record.ts'
import { diagnoseWithProducts } from '#harness/products/products.ts'
import { parseRecord } from '#harness/record/record-files.ts'
import { dataSetsOf, stackOf } from '#harness/registry.ts'
import { operationsOf, readJournal, readObservations, requireRegularFiles } from '#harness/report/past-drill.ts'
import { saveResults } from '#harness/report/write-report.ts'
import { runName } from '#schema/external-data.ts'
import { localArea } from '#schema/external.ts'
import type { Journal } from '#schema/journal.ts'
import { resultOf } from '#schema/rules.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { readKeysBack } from '../final-state/final-keys.ts'
import type { Progress } from '../progress.ts'

const maxLineBytes = 2 ** 20

async function removeTornLine(path: string): Promise<void> {
  await using file = await open(path, 'r+')
  const position = Math.max(0, (await file.stat()).size - maxLineBytes)
  const { buffer } = await file.read(Buffer.alloc(maxLineBytes), { position })
  await file.truncate(position + buffer.lastIndexOf('\n') + 1)
}

/** The load of a killed watch ends before the first operation that was not recorded. */
function withKnownEnd(record: DrillRecord): DrillRecord {
  const { fromNs, areas } = record.load!
  if (localArea in areas) return record
  const complete = record.operations
    .toSorted((left, right) => left.seq - right.seq)
    .filter(({ seq }, index) => seq === index)
  const toNs = BigInt(complete.at(-1)?.intendedNs ?? fromNs) + 1n
  const load = { fromNs, toNs, areas: { [localArea]: { planned: complete.length, sent: null, reason: null } } }
  return { ...record, load, endNs: toNs }
}

/** Reads the record without final reads. @throws EnvironmentError unless the folder is that of a watch */
export async function readWatch(folder: string): Promise<DrillRecord> {
  try {
    await requireRegularFiles(folder)
    const lines = { operations: [], events: [], samples: [], logs: [] }
    const record = parseRecord(
      await readFile(join(folder, 'record.json'), 'utf8'),
      JSON.stringify(emptyFinalReads),
      lines,
    )
    if (!record.runbook.hasUnannouncedFaults || !runName.safeParse(record.world).success)
      throw new Error('it belongs to another kind of drill')
    return record
  } catch (error) {
    throw new EnvironmentError(
      `${folder} has no record of a watch (${messageOf(error)}); use the folder that the watch printed`,
      { cause: error },
    )
  }
}

/** Whether the test data is no longer needed. */
export function isVerified(journal: Journal): boolean {
  return journal.stack.isAvailabilityOnly ?? resultOf(journal, 'stores-read').status === 'pass'
}

/**
 * @param isSameUrl false if the hosts or the database differ from those that were watched
 * @throws EnvironmentError if such a database has none of the keys
 */
export async function finishWatch(
  world: RunningWorld,
  folder: string,
  progress: Progress,
  isSameUrl: boolean,
): Promise<Journal> {
  const earlier = existsSync(join(folder, 'manifest.json')) ? await readJournal(folder) : null
  // The keys may have been removed since.
  if (earlier !== null && isVerified(earlier)) return earlier
  for (const name of ['ops', 'timeline', 'samples']) await removeTornLine(join(folder, `${name}.ndjson`))
  const operations = await Array.fromAsync(operationsOf(folder))
  let record = withKnownEnd({ ...(await readWatch(folder)), ...(await readObservations(folder)), operations })
  if (!record.stack.isAvailabilityOnly) {
    const { finalReads, readFailures } = await readKeysBack(world, dataSetsOf(world.topology)[0], {
      ...record,
      operations: [...(record.markers ?? []), ...operations],
      lostRegions: [],
      progress,
      signal: new AbortController().signal,
    })
    if (!isSameUrl && finalReads.primary?.keys.size === 0)
      throw new EnvironmentError(
        `this database has none of the keys of ${record.drill}. Either it lost them all, or it is another database; check the URL`,
      )
    record = { ...record, finalReads, evidence: { readFailures } }
  }
  return progress.step('Write the report', async () => {
    const journal = computeJournal(record, stackOf(record.runbook.topology), diagnoseWithProducts)
    await saveResults(folder, record, journal, world)
    return journal
  })
}
