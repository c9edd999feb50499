// Shows a watch on standard error, and reads the user's notes. Its times are estimates; the report has the exact ones.
import { clearScreenDown, createInterface, cursorTo, type Interface } from 'node:readline'
import type { DrillLines } from '#harness/record/drill-folder.ts'
import { secondPrimary } from '#schema/external-data.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Operation } from '#schema/operation.ts'
import type { Sample } from '#schema/sample.ts'
import type { TimelineEvent } from '#schema/timeline.ts'
import { formatMs } from '#schema/values.ts'
import { monotonicNs } from '#util/clock.ts'
import { repeat } from '#util/repeat.ts'
import type { Redact } from '#util/secrets.ts'
import { canPrompt } from './prompt.ts'
import { printNotice } from './shared.ts'

/** Longer than the interval of the lowest rate plus the delay of the collection. */
const silenceMs = 2000
/** For one outage. Some errors differ every time. */
const maxReasons = 10

const fenceAdvice =
  'FENCE THE OLD PRIMARY: stop it, or block its clients. This watch now follows the name. The writes that only the old primary has are lost, so an outage before them lasted until now'

export class WatchScreen implements DrillLines, Disposable {
  readonly #files: DrillLines
  readonly #timer = repeat({ everyMs: 250 }, () => this.#draw())
  readonly #counts = { ok: 0, failed: 0, unknown: 0 }
  #terminal: Interface | null = null
  #servedNs: bigint | null = null
  #failuresInRow = 0
  #isDown = false
  /** The lines that were printed since the latest success. */
  readonly #reported = new Set<string>()

  constructor(files: DrillLines, redact: Redact) {
    this.#files = files
    if (!canPrompt()) return
    let firstKeyNs: bigint | null = null
    process.stdin.on('keypress', () => {
      if (this.#terminal?.line === '') firstKeyNs = monotonicNs()
    })
    this.#terminal = createInterface({ input: process.stdin, output: process.stderr })
      // In raw mode, Ctrl-C does not raise SIGINT.
      .on('SIGINT', () => process.kill(process.pid, 'SIGINT'))
      .on('close', () => (this.#terminal = null))
      .on('error', () => {})
      .on('line', (text) => {
        const atNs = `${firstKeyNs ?? monotonicNs()}`
        this.timeline({ atNs, source: 'harness', site: 'harness', kind: 'note', reason: redact(text.trim()) || 'mark' })
      })
  }

  sample(sample: Sample): void {
    this.#files.sample(sample)
  }

  timeline(event: TimelineEvent): void {
    this.#files.timeline(event)
    this.#print(BigInt(event.atNs), `${event.kind}: ${event.reason}`)
    if (event.kind === secondPrimary) this.#print(BigInt(event.atNs), fenceAdvice)
  }

  operations(batch: readonly Operation[]): void {
    this.#files.operations(batch)
    for (const { outcome, intendedNs, doneNs, reason, shed, probe } of batch) {
      if (shed) {
        if (!probe) this.#reportOnce(BigInt(intendedNs), `WITHHELD: ${reason}`)
        continue
      }
      this.#counts[outcome] += 1
      this.#servedNs ??= BigInt(intendedNs)
      if (outcome === 'ok') {
        if (this.#isDown) this.#print(BigInt(doneNs), `up after about ${formatMs(sinceMs(this.#servedNs, doneNs))}`)
        this.#isDown = false
        this.#failuresInRow = 0
        this.#servedNs = BigInt(doneNs)
        this.#reported.clear()
      } else if (BigInt(intendedNs) >= this.#servedNs) {
        this.#failuresInRow += 1
        if (this.#isDown) this.#reportOnce(BigInt(doneNs), `still down: ${reason}`)
        else if (this.#failuresInRow > 1) this.#reportDown(reason)
      }
    }
  }

  #reportDown(reason: string | null): void {
    if (!this.#isDown) this.#print(this.#servedNs!, `DOWN: ${reason ?? 'no response'}`)
    this.#isDown = true
    this.#reported.add(`still down: ${reason}`)
  }

  #reportOnce(atNs: bigint, text: string): void {
    if (this.#reported.has(text) || this.#reported.size >= maxReasons) return
    this.#reported.add(text)
    this.#print(atNs, text)
  }

  #draw(): void {
    if (this.#servedNs === null) return
    const silentMs = sinceMs(this.#servedNs, monotonicNs())
    if (silentMs > silenceMs) this.#reportDown(null)
    const { ok, failed, unknown } = this.#counts
    const state = this.#isDown ? `DOWN for ${formatMs(silentMs)}` : 'up'
    this.#terminal?.setPrompt(`${state} | ${ok} ok, ${failed + unknown} failed | Enter adds a note: `)
    this.#terminal?.prompt(true)
  }

  #erase(): void {
    if (this.#terminal === null) return
    cursorTo(process.stderr, 0)
    clearScreenDown(process.stderr)
  }

  #print(atNs: bigint, text: string): void {
    this.#erase()
    // oxlint-disable-next-line no-restricted-properties -- a time of day for display, not a measurement
    printNotice(`${new Date(Date.now() - sinceMs(atNs, monotonicNs())).toISOString().slice(11)} ${text}`)
  }

  [Symbol.dispose](): void {
    this.#timer.stop()
    this.#erase()
    this.#terminal?.close()
  }
}
