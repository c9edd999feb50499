// Tails the files that a world's drill and watchdog write, while the dashboard has viewers.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { timelineEvent, type TimelineEvent } from '#protocol/timeline.ts'
import { watchdogLogFile } from '#world/host/world-files.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { readLiveDrill } from '#harness/drill/live-drill.ts'
import { FileFollower } from './followed-file.ts'
import type { WorldObservations } from './observed.ts'

const shownWatchdogLines = 6

export class DrillFiles {
  readonly #observed: WorldObservations
  readonly #watchdogLog: FileFollower
  #timeline: FileFollower | null = null

  constructor(observed: WorldObservations) {
    this.#observed = observed
    this.#watchdogLog = new FileFollower(watchdogLogFile(observed.world))
  }

  /** @param keep called with each new timeline event from the harness */
  async read(keep: (event: TimelineEvent) => void): Promise<void> {
    const observed = this.#observed
    const drill = await readLiveDrill(observed.world)
    const hasReport = drill !== null && existsSync(join(drill.folder, 'report.html'))
    observed.drill = drill && { ...drill, hasReport, isAlive: isAlive(drill.pid) }
    const newLines = await this.#watchdogLog.read()
    observed.watchdog = [...observed.watchdog, ...newLines].slice(-shownWatchdogLines)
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
