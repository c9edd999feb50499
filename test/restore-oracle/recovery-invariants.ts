// Checks the reference stack's recovery windows after a drill: each store covers the run, and a random point restores correctly.
import type { Journal, Verdict } from '#schema/journal/journal.ts'
import type { Operation } from '#schema/load/operation.ts'
import { lsnFromBigInt } from '#services/shared/reference/epoch.ts'
import type { RecoveryRange, RecoveryTarget } from '#services/shared/reference/recovery.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { SeededRandom } from '#util/random.ts'
import { waitUntil } from '#util/wait.ts'
import { isAmbiguousTime } from '#services/shared/reference/refusal.ts'
import { messageOf } from '#util/errors.ts'
import type { DataSetView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { readRecoveryWindows, requestPlan } from '#shipped-stacks/reference/control/recovery-windows.ts'
import { queryRestored } from '#shipped-stacks/reference/control/restore.ts'
import { keyPrefixOf } from '#util/keys.ts'
import {
  checkRestoredKeys,
  type ClientWrite,
  confirmedSamples,
  pickRestorePoint,
  rangeCovering,
  type WalSample,
} from './restore-oracle.ts'

const windowInvariant = 'every recovery window covers the run'
const restoreInvariant = 'a point in the window restores correctly'
const catchUpWithinMs = 30_000

export interface InvariantCheck {
  readonly invariant: string
  /** Such as `by time`. */
  readonly variant: string
  readonly status: Verdict
  readonly reason: string
}

interface DataSetEvidence {
  readonly journal: Pick<Journal, 'drill' | 'lost'>
  readonly operations: readonly Operation[]
}

/** One run of one data set. */
export interface RunHistory {
  readonly drill: string
  readonly samples: readonly WalSample[]
  readonly writes: readonly ClientWrite[]
}

interface StoreRanges {
  readonly region: Region
  readonly ranges: readonly RecoveryRange[]
}

export function historyOf({ journal, operations }: DataSetEvidence, samples: readonly WalSample[]): RunHistory {
  const lost = new Set(journal.lost['postgres']?.map(({ id }) => id))
  const writes = operations.flatMap(({ kind, key, id, outcome, epoch, startedNs, intendedNs, doneNs }) => {
    const ack = outcome === 'ok' && epoch !== null && !lost.has(id ?? key) ? { atNs: BigInt(doneNs), epoch } : null
    return kind === 'write' ? [{ key, sentNs: BigInt(startedNs ?? intendedNs), ack }] : []
  })
  return { drill: journal.drill, samples: confirmedSamples(samples, writes), writes }
}

/** Lists the stores that lack an unbroken range from `first` to `last`. */
export function windowProblems(
  regions: readonly Region[],
  windows: readonly StoreRanges[],
  [first, last]: readonly [WalSample, WalSample],
): readonly string[] {
  return regions.flatMap((region) => {
    const ranges = windows.find((window) => window.region === region)?.ranges ?? []
    if (rangeCovering(ranges, first, last) !== undefined) return []
    const found = ranges.map(({ from, to }) => `${from.lsn} to ${to.lsn}`).join(', ') || 'no range'
    return [
      `store ${region} must cover ${lsnFromBigInt(first.lsn)} to ${lsnFromBigInt(last.lsn)}, but reports ${found}`,
    ]
  })
}

async function checkWindows(
  view: DataSetView,
  { samples }: RunHistory,
  mayHaveGap: boolean,
  signal: AbortSignal,
): Promise<InvariantCheck> {
  const check = { invariant: windowInvariant, variant: mayHaveGap ? 'caught up' : 'caught up without a gap' }
  const [first, last] = [samples.at(mayHaveGap ? -1 : 0), samples.at(-1)]
  if (!first || !last) return { ...check, status: 'unknown', reason: "the primary's WAL position was never read" }
  const poll = async () => windowProblems(view.topology.regions, await readRecoveryWindows(view), [first, last])
  const problems = await waitUntil(poll, catchUpWithinMs, signal)
  const reason = `${view.dataSet.name}: ${problems.join('; ') || `up to ${lsnFromBigInt(last.lsn)}`}`
  return { ...check, status: problems.length > 0 ? 'fail' : 'pass', reason }
}

export interface RestoreTrial {
  /** Oldest first. */
  readonly runs: readonly RunHistory[]
  readonly store: StoreRanges
  readonly hadClockStep: boolean
  readonly isAmbiguous: (target: RecoveryTarget) => Promise<boolean>
  readonly restoreKeys: (target: RecoveryTarget) => Promise<ReadonlySet<string>>
}

/** Returns no check if the window has no sampled point. A time that is refused as ambiguous is restored by LSN. */
export async function checkRandomRestore(
  random: SeededRandom,
  { runs, store, hadClockStep, isAmbiguous, restoreKeys }: RestoreTrial,
): Promise<readonly InvariantCheck[]> {
  const [samples, writes] = [runs.flatMap((run) => run.samples), runs.flatMap((run) => run.writes)]
  const point = pickRestorePoint(random, samples, store.ranges, runs.at(-1)?.samples[0]?.firstNs ?? 0n)
  if (point === null) return []
  let wasRefused = false
  const restore = async (target: RecoveryTarget): Promise<InvariantCheck> => {
    const { status, reason } = await restoreKeys(target).then(
      (keys) => checkRestoredKeys(point, writes, keys),
      (error: unknown) => {
        wasRefused = true
        return { status: 'fail' as const, reason: messageOf(error) }
      },
    )
    const variant = `by ${target.kind}${point.isAtEpochChange ? ' at an epoch change' : ''}`
    const source = `${target.kind === 'time' ? `Unix time ${target.us / 1e6}` : point.lsn} from store ${store.region}`
    return { invariant: restoreInvariant, variant, status, reason: `${source}: ${reason}` }
  }
  const byLsn = { kind: 'lsn', lsn: point.lsn } as const
  if (point.us === null || random.withProbability(0.4)) return [await restore(byLsn)]
  const time = { kind: 'time', us: point.us } as const
  const byTime = await restore(time)
  if (!wasRefused || !(await isAmbiguous(time))) return [byTime]
  // An existing world may have had a clock step before this session.
  return [...(hadClockStep ? [] : [{ ...byTime, status: 'unknown' as const }]), await restore(byLsn)]
}

async function readRestoredKeys(
  view: DataSetView,
  runs: readonly RunHistory[],
  source: { readonly store: Region; readonly target: RecoveryTarget },
): Promise<ReadonlySet<string>> {
  const filter = runs.map(({ drill }) => `starts_with(idempotency_key, '${keyPrefixOf(drill)}')`).join(' OR ')
  const { rows } = await queryRestored(view, { ...source, sql: `SELECT idempotency_key FROM orders WHERE ${filter}` })
  return new Set(rows.map((row) => String(row['idempotency_key'])))
}

/** @param runs those in this world, oldest first. @param faults those of all runs, by run */
export async function checkRecovery(
  view: DataSetView,
  runs: readonly RunHistory[],
  faults: readonly Journal['faults'][],
  random: SeededRandom,
): Promise<readonly InvariantCheck[]> {
  const mayHaveGap = faults.at(-1)!.some(({ target }) => !/^app\.[\w-]+$/.test(target))
  const windows = await checkWindows(view, runs.at(-1)!, mayHaveGap, new AbortController().signal)
  const store = random.pick(await readRecoveryWindows(view))
  const restores = await checkRandomRestore(random, {
    runs,
    store,
    hadClockStep: faults.flat().some(({ kind }) => kind === 'clock-skew'),
    restoreKeys: (target) => readRestoredKeys(view, runs, { store: store.region, target }),
    isAmbiguous: (target) => requestPlan(view, store.region, target).then(() => false, isAmbiguousTime),
  })
  return [windows, ...restores]
}
