// Tails the files that a world's drill writes, while the dashboard has viewers.
import { listedCases } from '#schema/journal/journal.ts'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'node:fs/promises'
import { timelineEvent, type TimelineEvent } from '#schema/record/timeline.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { readLiveDrill } from '#run/live/live-drill.ts'
import { leadOf } from '#report/content/lead.ts'
import { readJournal } from '#report/stored/past-drill.ts'
import type { WorldObservations } from './observed.ts'
import { statusOf } from '#report/overview.ts'

async function readResult(folder: string): Promise<{ readonly lead: string; readonly hasWeaknesses?: boolean }> {
  const journal = await readJournal(folder).catch(() => null)
  if (journal === null) return { lead: '' }
  // A drill with cases has no single sentence.
  if (listedCases(journal) !== undefined) return { lead: '', hasWeaknesses: statusOf(journal) === 'warning' }
  const { event, results } = leadOf(journal)
  return { lead: results.length === 0 ? '' : `${event}: ${results.join('; ')}.` }
}

export class DrillFiles {
  readonly #observed: WorldObservations
  #timeline: FileFollower | null = null

  constructor(observed: WorldObservations) {
    this.#observed = observed
  }

  /** @param keep called with each new timeline event from the harness */
  async read(keep: (event: TimelineEvent) => void): Promise<void> {
    const observed = this.#observed
    const drill = await readLiveDrill(observed.world)
    const hasReport = drill !== null && existsSync(join(drill.folder, 'report.html'))
    const known = observed.drill?.folder === drill?.folder ? observed.drill : null
    const isUnread = drill?.verdict && known?.lead === undefined
    const { lead, hasWeaknesses } = (isUnread ? await readResult(drill.folder) : known) ?? {}
    observed.drill = drill && { ...drill, hasReport, lead, hasWeaknesses, isAlive: isAlive(drill.pid) }
    if (drill === null) return
    const path = join(drill.folder, 'timeline.ndjson')
    if (this.#timeline?.path !== path) this.#timeline = new FileFollower(path)
    for (const line of await this.#timeline.read()) {
      const event = timelineEvent.safeParse(JSON.parse(line))
      // Other events are fetched directly from their sources.
      if (event.success && event.data.source === 'harness') keep(event.data)
    }
  }
}

class FileFollower {
  readonly path: string
  #offset = 0
  #rest = ''

  constructor(path: string) {
    this.path = path
  }

  /** Returns the complete lines added since the last read, or none if the file is missing. Starts over if the file shrinks. */
  async read(): Promise<readonly string[]> {
    await using file = await open(this.path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return null
      throw error
    })
    if (file === null) {
      this.#offset = 0
      return []
    }
    const { size } = await file.stat()
    if (size < this.#offset) [this.#offset, this.#rest] = [0, '']
    if (size === this.#offset) return []
    const { bytesRead, buffer } = await file.read(Buffer.alloc(size - this.#offset), { position: this.#offset })
    this.#offset += bytesRead
    const lines = (this.#rest + buffer.subarray(0, bytesRead).toString()).split('\n')
    this.#rest = lines.pop() ?? ''
    return lines.filter((line) => line !== '')
  }
}
