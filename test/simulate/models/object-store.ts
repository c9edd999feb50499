// Model of one region's object store. The production catalog computes its recovery window and plans.
import type { ListedBackup } from '#services/shared/reference/backups.ts'
import type { History } from '#services/shared/reference/epoch.ts'
import type { EpochManifest, RecoveryWindow } from '#services/shared/reference/recovery.ts'
import type { Repository } from '#services/objects/core/lineage.ts'
import { planRecovery } from '#services/objects/core/plan.ts'
import type { Segment } from '#services/objects/core/wal-segment.ts'
import { computeWindow } from '#services/objects/core/window.ts'
import { endLsnOf, formatLsn, parseLsn, type WalRecord } from './wal.ts'

/** A manifest, a backup, a segment or, with none of these fields, a timeline history file. */
export interface StoredObject {
  readonly epoch: number
  readonly name: string
  readonly manifest?: EpochManifest
  readonly backup?: ListedBackup
  readonly segment?: Segment
  /** For a backup, all WAL before it. */
  readonly records?: readonly WalRecord[]
}

export interface RestoredData {
  readonly history: History
  readonly wal: WalRecord[]
}

export class ObjectStore {
  readonly #objects = new Map<string, StoredObject>()
  #window: RecoveryWindow | null = null
  #checked: RecoveryWindow | null = null
  #isDamaged = false
  /** The store neither responds nor accepts new data. */
  isStalled = false

  get objects(): readonly StoredObject[] {
    return [...this.#objects.values()]
  }

  get window(): RecoveryWindow {
    this.#window ??= computeWindow(this.#repositories())
    return this.#window
  }

  /** Makes the backup that arrived last unusable, or repairs it. */
  setDamaged(isDamaged: boolean): void {
    this.#isDamaged = isDamaged
    this.#window = null
  }

  put(object: StoredObject, key = `${object.epoch}/${object.name}`): void {
    if (this.isStalled || this.#objects.has(key)) return
    this.#objects.set(key, object)
    this.#window = null
  }

  copyFrom(source: ObjectStore): void {
    for (const [key, object] of source.#objects) this.put(object, key)
  }

  lose(isLost: (object: StoredObject) => boolean): void {
    for (const [key, object] of this.#objects) if (isLost(object)) this.#objects.delete(key)
    this.#window = null
  }

  #repositories(): Repository[] {
    const damaged = this.#isDamaged ? this.objects.findLast(({ backup }) => backup !== undefined)?.backup : undefined
    return [...Map.groupBy(this.objects, ({ epoch }) => epoch)].map(([epoch, objects]) => ({
      epoch,
      manifest: objects.find(({ manifest }) => manifest !== undefined)?.manifest ?? null,
      backups: objects
        .flatMap(({ backup }) => backup ?? [])
        .map((backup) => (backup === damaged ? { ...backup, error: 'corrupt' } : backup)),
      historyFiles: new Set(objects.map(({ name }) => name).filter((name) => name.endsWith('.history'))),
      segments: new Map(objects.flatMap(({ name, segment }) => (segment === undefined ? [] : [[name, segment]]))),
      errors: [],
    }))
  }

  /** Executes the catalog's plan. Like Postgres, it stops at missing WAL. Null if nothing can be restored. */
  restore(): RestoredData | null {
    const plan = planRecovery(this.#repositories())
    if ('refusal' in plan) return null
    const stopLsn = plan.stopLsn === null ? Number.POSITIVE_INFINITY : parseLsn(plan.stopLsn)
    const wal: WalRecord[] = []
    for (const { epoch, name } of [{ epoch: plan.backup.epoch, name: plan.backup.label }, ...plan.files])
      for (const record of this.#objects.get(`${epoch}/${name}`)?.records ?? [])
        if (record.startLsn === endLsnOf(wal, wal.length) && record.startLsn < stopLsn) wal.push(record)
    return { history: plan.history, wal }
  }

  /** Restores the end of the window if it has changed. @returns what is wrong; null if nothing is */
  checkWindow(): string | null {
    if (this.window === this.#checked) return null
    this.#checked = this.window
    const lsn = this.window.ranges.at(-1)?.to.lsn
    if (lsn === undefined) return null
    const { history = [], wal = [] } = this.restore() ?? {}
    const reached = formatLsn(endLsnOf(wal, wal.length))
    if (reached !== lsn) return `advertises ${lsn}, but a restore reaches ${reached}`
    const starts = history.map(({ epoch, startLsn }) => ({ epoch, lsn: parseLsn(startLsn) }))
    // A transaction's record has the epoch that its session read, but a switch has that of the segment's writer.
    const foreign = wal.find(
      ({ kind, epoch, startLsn }) =>
        kind === 'switch' && epoch !== starts.findLast((start) => start.lsn <= startLsn)?.epoch,
    )
    if (foreign !== undefined)
      return `restores discarded WAL of epoch ${foreign.epoch} at ${formatLsn(foreign.startLsn)}`
    return null
  }
}
