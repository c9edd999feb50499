// Keeps the record of a watch on disk instead of in memory, so that another process can complete it.
import { open, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { computeJournal } from '#judge/journal/journal.ts'
import { type DrillRecord, emptyFinalReads } from '#judge/measure/record.ts'
import { diagnoseWithProducts } from '#explain/products/products.ts'
import { describeEnvironment } from '#evidence/environment.ts'
import { noLines, parseRecord, recordText } from '#evidence/record-files.ts'
import { dataSetsOf, judgeExtensionsOf } from '#extensions/registry.ts'
import { readLineFiles, requireRegularFiles } from '#report/stored/past-drill.ts'
import { saveResults } from '#report/write-report.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { Progress } from '#extensions/progress.ts'
import type { LoadOutcome, Observation } from '#extensions/observer.ts'
import { dataSetRecordsOf, stallsOf } from '#run/stages/data-set-records.ts'
import type { Run } from '#run/drill-scope.ts'
import { readKeysBack } from '#run/final-state/final-keys.ts'
import { judgedSinceNs } from '#run/live/growing-record.ts'
import { runName } from '#schema/load/test-data.ts'
import { isWatch } from './plan.ts'

const checkpointMs = 1000
const maxLineBytes = 2 ** 20

/** Writes the checkpoints of a drill with one data set and one client area. */
export class Checkpoints implements Observation {
  readonly #run: Run
  readonly #environment: Promise<DrillRecord['environment']>
  #timer: Repetition | undefined

  constructor(run: Run) {
    this.#run = run
    this.#environment = describeEnvironment(run.options.world, run.options.operator).catch(() => null)
  }

  /** Resolves when the first checkpoint is on disk. */
  async onLoadStarted(): Promise<void> {
    const { collector } = this.#run
    const [load] = collector.loads
    const interruptions = ['firedrill was killed, so its last seconds and any later outage were not recorded']
    // The empty `areas` marks the end of the load as unknown. On resuming, `withKnownEnd` then derives it.
    const openLoad = { fromNs: load.fromNs, toNs: load.fromNs, areas: {} }
    const save = () => this.#save({ evidence: {}, interruptions }, openLoad)
    await save()
    this.#timer = repeat({ everyMs: checkpointMs }, () => {
      collector.forget(judgedSinceNs(load, collector.clock.estimate()!))
      return save()
    })
  }

  async stop(): Promise<void> {
    this.#timer?.stop()
    await this.#timer?.ended
  }

  /**
   * Saves a last checkpoint, which lacks only the final reads. Then reloads from disk the data that the collector has
   * dropped from memory.
   */
  async conclude(outcome: LoadOutcome): Promise<void> {
    const { collector, folder } = this.#run
    await folder.flush()
    await this.#save(outcome, collector.loads[0].result)
    collector.restore(await readLineFiles(folder.path))
  }

  async #save({ evidence, interruptions }: LoadOutcome, load: DrillRecord['load']): Promise<void> {
    const { header, clocks, collector, folder } = this.#run
    const record: DrillRecord = {
      ...header,
      ...dataSetRecordsOf(this.#run, [], { ...evidence, clocks })[0]!,
      ...noLines,
      load,
      environment: await this.#environment,
      endNs: collector.clock.estimate() ?? header.originNs,
      stalls: stallsOf(this.#run),
      interruption: interruptions.join('; ') || null,
      logSources: [],
      wanBytes: null,
    }
    const file = join(folder.path, 'record.json')
    await writeFile(`${file}.new`, recordText(record), { flush: true })
    await rename(`${file}.new`, file)
  }
}

/**
 * Reads record.json, without the operations, events, samples, logs and final reads, which are in other files.
 * @throws Error unless the folder is that of a watch
 */
export async function readCheckpoint(folder: string): Promise<DrillRecord> {
  await requireRegularFiles(folder)
  const text = await readFile(join(folder, 'record.json'), 'utf8')
  const record = parseRecord(text, JSON.stringify(emptyFinalReads), noLines)
  if (!isWatch(record.runbook) || !runName.safeParse(record.world).success)
    throw new Error('it belongs to another kind of drill')
  return record
}

async function removeTornLine(path: string): Promise<void> {
  await using file = await open(path, 'r+')
  const position = Math.max(0, (await file.stat()).size - maxLineBytes)
  const { buffer } = await file.read(Buffer.alloc(maxLineBytes), { position })
  await file.truncate(position + buffer.lastIndexOf('\n') + 1)
}

/**
 * A killed drill did not record when its load ended. This sets the end just after the last operation up to which the
 * record has no gaps.
 */
function withKnownEnd(record: DrillRecord): DrillRecord {
  const area = record.runbook.load.from[0]!
  if (record.load === null || area in record.load.areas) return record
  const { fromNs } = record.load
  const complete = record.operations
    .toSorted((left, right) => left.seq - right.seq)
    .filter(({ seq }, index) => seq === index)
  const toNs = BigInt(complete.at(-1)?.intendedNs ?? fromNs) + 1n
  const load = { fromNs, toNs, areas: { [area]: { planned: complete.length, sent: null, reason: null } } }
  return { ...record, load, endNs: toNs }
}

/** Completes the record in a folder with new final reads. */
export async function resumeRecord(world: RunningWorld, folder: string, progress: Progress): Promise<DrillRecord> {
  const checkpoint = await readCheckpoint(folder)
  for (const name of ['ops', 'timeline', 'samples']) await removeTornLine(join(folder, `${name}.ndjson`))
  const record = withKnownEnd({ ...checkpoint, ...(await readLineFiles(folder)) })
  if (record.stack.isAvailabilityOnly) return record
  const { finalReads, readFailures } = await readKeysBack(world, dataSetsOf(world.topology)[0], {
    ...record,
    operations: [...(record.markers ?? []), ...record.operations],
    lostRegions: [],
    progress,
    signal: new AbortController().signal,
  })
  return { ...record, finalReads, evidence: { ...record.evidence, readFailures } }
}

/** Judges a resumed record, and completes its folder. */
export async function reportRecord(world: RunningWorld, folder: string, record: DrillRecord): Promise<Journal> {
  const journal = computeJournal(record, judgeExtensionsOf(record.runbook.topology), diagnoseWithProducts)
  await saveResults(folder, record, journal, world)
  return journal
}
