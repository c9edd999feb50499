// node count-calls.ts RECORDING TIMES...: judges each repetition of a recording, and prints as JSON how often each of
// firedrill's functions was called. Unlike a time, that count is the same on every machine.
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export interface CallCounts {
  readonly incidents: number
  readonly operations: number
  /** The calls of each function, by its file, line and offset. */
  readonly calls: Readonly<Record<string, number>>
}

const session = new Session()
session.connect()
await session.post('Profiler.enable')
await session.post('Profiler.startPreciseCoverage', { callCount: true })
// V8 counts reliably only in the code that it loads from now on.
const { repeatRecording } = await import('./repeat-recording.ts')
const { judgeAndReport } = await import('./judgment.ts')
const { readRecord } = await import('#run/stored/recompute.ts')

/** Returns the calls since the last count. */
async function countCalls(): Promise<CallCounts['calls']> {
  const { result } = await session.post('Profiler.takePreciseCoverage')
  const calls: Record<string, number> = {}
  for (const { url, functions } of result.filter((script) => /^file:.*\.ts$/.test(script.url))) {
    const file = fileURLToPath(url)
    const source = readFileSync(file, 'utf8')
    for (const { startOffset, count } of functions.map(({ ranges }) => ranges[0]!))
      calls[`${file}:${source.slice(0, startOffset).split('\n').length} (offset ${startOffset})`] = count
  }
  return calls
}

const [recording, ...repetitions] = process.argv.slice(2)
const counts = await Array.fromAsync(repetitions, async (times): Promise<CallCounts> => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-bench-'))
  repeatRecording(recording!, folder.path, Number(times))
  const record = await readRecord(folder.path)
  await session.post('Profiler.takePreciseCoverage')
  const { incidents } = await judgeAndReport(record, folder.path)
  return { incidents: incidents.length, operations: record.operations.length, calls: await countCalls() }
})
console.log(JSON.stringify(counts))
