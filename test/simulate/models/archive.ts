// Model of archiving. Each primary runs the production policy against its local store, and the stores copy from each other.
import { ArchivePolicy } from '#orchestrator/agent/core/archiving.ts'
import { comparePositions, type History } from '#services/shared/reference/epoch.ts'
import type { EpochManifest, RecoveryWindow } from '#services/shared/reference/recovery.ts'
import { historyFileName, segmentBytes, segmentName } from '#services/shared/reference/wal.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { SeededRandom } from '#util/random.ts'
import type { Network } from '../network.ts'
import type { SimulatedAbort, Steps } from '../steps.ts'
import type { Timeline } from '../timeline.ts'
import { Violation } from '../violation.ts'
import type { Agent } from './agent.ts'
import { ObjectStore, type RestoredData, type StoredObject } from './object-store.ts'
import type { Postgres } from './postgres.ts'
import { formatLsn, indexAbove, parseLsn, type WalRecord } from './wal.ts'

export interface ArchivePorts {
  readonly network: Network
  readonly timeline: Timeline
  readonly random: SeededRandom
  readonly regions: readonly Region[]
  readonly agents: () => readonly Agent[]
}

/** The archiving state of an epoch's primary. */
interface Archiver {
  readonly policy: ArchivePolicy
  readonly manifest: EpochManifest
  /** The last window received from each store. */
  readonly windows: Map<Region, RecoveryWindow & { readonly atMs: number }>
  /** Segments that end after this position have not been archived. */
  archivedLsn: number
}

const roundMs = 500
const copyEveryMs = 400
/** Far fewer than `wal_keep_size`, so that some gaps need a new backup. */
const keptSegments = 6

const segmentOf = ({ startLsn }: WalRecord): number => Math.floor(startLsn / segmentBytes)
const timelineStarts = (wal: readonly WalRecord[]): WalRecord[] => wal.filter(({ kind }) => kind === 'recovery')

/** The closed segments in a node's pg_wal. */
function segmentsOf({ wal, flushedCount, flushedLsn }: Postgres, { manifest, archivedLsn }: Archiver): StoredObject[] {
  const fromLsn = Math.min(archivedLsn, flushedLsn - keptSegments * segmentBytes)
  const kept = wal.slice(indexAbove(wal, fromLsn - (fromLsn % segmentBytes)), flushedCount)
  return [...Map.groupBy(kept, segmentOf)].flatMap(([number, records]) => {
    const { kind, timeline, startLsn, endLsn } = records.at(-1) as WalRecord
    const segment = { endLsn, lastRecordLsn: startLsn, lastCommit: null, tailLsn: null }
    return kind === 'switch' ? [{ epoch: manifest.epoch, name: segmentName(timeline, number), segment, records }] : []
  })
}

/** Takes a backup instantly. Like pg_backup_stop(), it closes the segment. */
function backUp(postgres: Postgres, epoch: number, label: string): StoredObject {
  const last = postgres.insert('touch', [], epoch)
  const [file, lsn] = [segmentName(last.timeline, segmentOf(last)), formatLsn(last.endLsn)]
  const range = { walFrom: file, walTo: file, stopLsn: lsn }
  const records = [...postgres.wal]
  postgres.insert('switch', [], epoch)
  const constants = { bytes: 0, system: 1, error: null } as const
  return { epoch, name: label, records, backup: { epoch, label, ...range, ...constants } }
}

/** The latest data that each store can restore, from the least to the most advanced. */
function restoreLatest(stores: readonly ObjectStore[]): RestoredData[] {
  return stores
    .flatMap((store) => store.window.ranges.slice(-1).map(({ to }) => ({ store, to })))
    .toSorted((left, right) => comparePositions(left.to, right.to))
    .flatMap(({ store }) => store.restore() ?? [])
}

export class Archive {
  readonly #ports: ArchivePorts
  /** The object stores, by site. */
  readonly stores = new Map<number, ObjectStore>()
  /** The archivers, by epoch. */
  readonly #archivers = new Map<number, Archiver>()

  constructor(ports: ArchivePorts) {
    this.#ports = ports
  }

  boot(): void {
    for (const agent of this.#ports.agents()) {
      const store = new ObjectStore()
      this.stores.set(agent.process.site, store)
      this.#every(roundMs, () => this.#round(agent, store))
      this.#every(copyEveryMs, () => {
        for (const source of this.#reachableFrom(agent.process.site)) store.copyFrom(source)
        const error = store.checkWindow()
        if (error !== null) throw new Violation('window', this.#ports.timeline.now, `objects.${agent.region} ${error}`)
      })
    }
  }

  #every(periodMs: number, task: () => void): void {
    const { timeline, random } = this.#ports
    const due = (): void => {
      task()
      timeline.at(periodMs, due)
    }
    timeline.at(random.between(0, periodMs), due)
  }

  #reachableFrom(site: number): ObjectStore[] {
    const { network } = this.#ports
    const isUp = (other: number): boolean => network.isUp(other, site, 'kafka') && network.isUp(site, other, 'kafka')
    return [...this.stores].filter(([other]) => other === site || isUp(other)).map(([, store]) => store)
  }

  /** Whether the epoch's primary reports a healthy archive. */
  isEverywhere(epoch: number): boolean {
    const health = this.#archivers.get(epoch)?.policy.health()
    return health?.alarms.length === 0 && health.pending.length === 0
  }

  reaches(lsn: number): boolean {
    return [...this.stores.values()].every(({ window }) => parseLsn(window.ranges.at(-1)?.to.lsn ?? '0/0') >= lsn)
  }

  get hasBackups(): boolean {
    return [...this.stores.values()].some(({ window }) => window.ranges.length > 0)
  }

  /** The orders that a restore must bring back, whichever store it uses. */
  keysInEveryStore(): readonly string[] {
    const [shortest] = restoreLatest([...this.stores.values()])
    return shortest?.wal.flatMap(({ kind, keys }) => (kind === 'write' ? keys : [])) ?? []
  }

  /** Spares the only store that can restore anything, because that loss is not survivable. */
  loseDisk(site: number): void {
    if ([...this.stores].some(([other, { window }]) => other !== site && window.ranges.length > 0))
      this.stores.get(site)?.lose(() => true)
  }

  /** Removes one of a store's segments from all stores. Spares the segments that make backups consistent. */
  loseSegment(site: number): void {
    const objects = this.stores.get(site)?.objects ?? []
    const spared = new Set(objects.map(({ backup }) => backup?.walTo))
    const candidates = objects.filter(({ segment, name }) => segment !== undefined && !spared.has(name))
    if (candidates.length === 0) return
    const { name } = this.#ports.random.pick(candidates)
    for (const store of this.stores.values()) store.lose((object) => object.name === name)
  }

  #begin({ region, postgres, disk }: Agent, store: ObjectStore): Archiver {
    const { history, begun: epoch } = disk.load()
    const starts = timelineStarts(postgres.wal)
    const lines = starts.map(({ startLsn }, at) => `${starts[at - 1]?.timeline ?? 1}\t${formatLsn(startLsn)}\n`)
    const { timeline } = postgres
    const manifest = { dataSet: '', system: '1', epoch, history, timeline, timelineHistory: lines.join('') }
    const policy = new ArchivePolicy({ ...manifest, region, stores: this.#ports.regions }, this.#ports.timeline.now)
    const archiver = { policy, manifest, windows: new Map(), archivedLsn: starts.at(-1)?.startLsn ?? 0 }
    this.#archivers.set(epoch, archiver)
    store.put({ epoch, name: 'manifest', manifest })
    store.put({ epoch, name: historyFileName(timeline) })
    return archiver
  }

  /** Mirrors a round of orchestrator/agent/archive.ts. */
  #round(agent: Agent, store: ObjectStore): void {
    const { process, postgres } = agent
    if (!process.isRunning || !agent.isPrimary || !agent.status().epochCommitted || store.isStalled) return
    const { now } = this.#ports.timeline
    const epoch = agent.disk.load().begun
    const archiver = this.#archivers.get(epoch) ?? this.#begin(agent, store)
    const { policy, manifest, windows } = archiver
    const reachable = this.#reachableFrom(process.site)
    for (const { region, process: other } of this.#ports.agents()) {
      const peer = this.stores.get(other.site) as ObjectStore
      if (reachable.includes(peer) && !peer.isStalled) windows.set(region, { ...peer.window, atMs: now })
    }
    const known = [...windows].map(([region, window]) => ({ ...window, region, ageMs: now - window.atMs }))
    policy.observe(formatLsn(postgres.flushedLsn), known, now)
    if (policy.isRepositorySuspect()) store.put({ epoch, name: 'manifest', manifest })
    const histories = postgres.forks.map(({ timeline }) => ({ epoch, name: historyFileName(timeline) }))
    const files: StoredObject[] = [...histories, ...segmentsOf(postgres, archiver)]
    const ready = files.filter(({ segment }) => (segment?.endLsn ?? 0) > archiver.archivedLsn)
    const repairs = policy.decideRepairs(files.filter((file) => !ready.includes(file)).map(({ name }) => name))
    for (const file of [...files.filter(({ name }) => repairs.includes(name)), ...ready]) store.put(file)
    archiver.archivedLsn = ready.at(-1)?.segment?.endLsn ?? archiver.archivedLsn
    if (policy.dueBackup([]) !== null) {
      const label = `${now.toFixed(0).padStart(9, '0')}F`
      store.put(backUp(postgres, epoch, label))
      policy.recordBackup(label, now)
    } else if (policy.decideSwitch([])) postgres.insert('switch', [], epoch)
  }

  /** Restores from the reachable store whose archive reaches furthest. */
  *restore(postgres: Postgres, stop: SimulatedAbort): Steps<History> {
    const { random } = this.#ports
    const restored = restoreLatest(this.#reachableFrom(postgres.site)).at(-1)
    for (let leftMs = random.between(500, 4000); leftMs > 0; leftMs -= 100) {
      yield 100
      stop.throwIfAborted()
      if (restored === undefined) break
    }
    if (restored === undefined) throw new Error('found no backup that can be restored')
    if (random.withProbability(0.05)) throw new Error('the object store did not respond')
    postgres.empty()
    postgres.wal = restored.wal
    postgres.forks = timelineStarts(restored.wal).map(({ timeline, startLsn }) => ({
      timeline,
      forkLsn: formatLsn(startLsn),
    }))
    return restored.history
  }
}
