// Records damaged objects and their repair for the timeline, `status` and `backup verify`.
import { type DamageReport, describeObject, recentDamageMs } from '#services/shared/reference/object-damage.ts'
import type { EventLog } from '#util/event-log.ts'

export type Damage = DamageReport['damage']

const maxReports = 1000

export class DamageLog {
  readonly #host: string
  readonly #events: Pick<EventLog, 'add'>
  readonly #nowMs: () => number
  /** By key, oldest first. */
  readonly #reports = new Map<string, Omit<DamageReport, 'ageMs'> & { readonly foundMs: number }>()
  /** By data set. */

  constructor(host: string, events: Pick<EventLog, 'add'>, nowMs: () => number) {
    this.#host = host
    this.#events = events
    this.#nowMs = nowMs
  }

  found(key: string, damage: Damage): void {
    this.#reports.delete(key)
    this.#reports.set(key, { key, damage, foundMs: this.#nowMs(), repairedFrom: null, isAcknowledged: false })
    if (this.#reports.size > maxReports) this.#reports.delete(this.#reports.keys().next().value ?? '')
    this.#events.add('object-damaged', undefined, `${describeObject(key)} is ${damage} in ${this.#host}`, { key })
  }

  repaired(key: string, source: string): void {
    const report = this.#reports.get(key)
    if (report !== undefined) report.repairedFrom = source
    const reason = `${this.#host} repaired ${describeObject(key)} from ${source}`
    this.#events.add('object-repaired', undefined, reason, { key, source })
  }

  list(dataSet: string): readonly DamageReport[] {
    return [...this.#reports.values()]
      .filter(({ key }) => key.startsWith(`${dataSet}/`))
      .map(({ foundMs, ...report }) => ({ ...report, ageMs: this.#nowMs() - foundMs }))
      .filter(({ isAcknowledged, ageMs }) => !isAcknowledged || ageMs < recentDamageMs)
  }

  acknowledge(keys: readonly string[]): void {
    for (const report of keys.flatMap((key) => this.#reports.get(key) ?? [])) report.isAcknowledged = true
  }
}
