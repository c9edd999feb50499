// The CPU time of the final judgment and its reports, for long drills with regular faults. Needs no Docker.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { diagnoseWithProducts } from '#explain/products/products.ts'
import { judgeExtensionsOf, registeredFeatures } from '#extensions/registry.ts'
import { computeJournal } from '#judge/journal/journal.ts'
import { withExplanations } from '#judge/journal/results.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { writeReport } from '#report/write-report.ts'
import { readRecord } from '#run/stored/recompute.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { checkout } from '#world/host/checkout.ts'
import { repeatRecording } from './repeat-recording.ts'

/** An app with a database, an app with a worker, a database cluster, and the reference stack. */
export const recordings = [
  'records/node-postgres-reset-fixed',
  'records/worker-killed-fixed',
  'records/patroni-hung-pool',
  'golden/active-passive',
].map((name) => join(checkout, 'test/corpus', name))

const repetitions = [10, 40, 160]
const header = 'minutes  incidents  operations  CPU s  CPU µs/operation'

/** Does the work of the end of a drill: measuring, the rules, the diagnosis and the reports. */
export async function judgeAndReport(record: DrillRecord, folder: string): Promise<Journal> {
  const judged = computeJournal(record, judgeExtensionsOf(record.runbook.topology), diagnoseWithProducts)
  const journal = withExplanations(judged, record, registeredFeatures())
  const integrity = { manifestSha256: null, changed: [] }
  await writeReport(folder, { ...record, journal, integrity }, () => record.operations)
  return journal
}

async function measureRow(recording: string, times: number): Promise<readonly number[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-bench-'))
  repeatRecording(recording, folder.path, times)
  const record = await readRecord(folder.path)
  const before = process.cpuUsage()
  const { incidents } = await judgeAndReport(record, folder.path)
  const { user, system } = process.cpuUsage(before)
  const minutes = sinceMs(record.originNs, record.endNs) / 60_000
  const operations = record.operations.length
  return [minutes, incidents.length, operations, (user + system) / 1e6, (user + system) / operations]
}

/** Prints a table for each recording. The cost is linear if the last column does not grow. */
export async function benchJudgment(): Promise<void> {
  for (const recording of recordings) {
    console.log(`\n${basename(recording)}\n${header}`)
    for (const times of repetitions) {
      const values = await measureRow(recording, times)
      const cell = (title: string, column: number): string =>
        values[column]!.toFixed(title === 'CPU s' ? 1 : 0).padStart(title.length)
      console.log(header.split('  ').map(cell).join('  '))
    }
  }
}
