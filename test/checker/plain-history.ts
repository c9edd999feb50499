// Generates drill records of a stack without epochs, together with what really happened in them.
import type { TimelineEvent } from '#schema/record/timeline.ts'
import { plainTopology } from '../fixtures/plain-stack.ts'
import { draftOf, recordOf, type History } from './generate-history.ts'
import { generateOperations, isInSpan, type GeneratedOperation } from './history-operations.ts'
import { nsPerSecond, SeededRandom } from './history-plan.ts'
import { generatePlainPlan, type Cut, type PlainPlan } from './plain-plan.ts'
import { generateClientOverload, isGeneratedAck, plantAnomalies } from './planted.ts'

export interface PlainHistory extends History {
  readonly plan: PlainPlan
  /** As generated, with the true node and term. */
  readonly lost: readonly GeneratedOperation[]
  /** Stale reads of surviving writes. */
  readonly staleReads: number
  /** Whether no operation is missing from the record. */
  readonly isComplete: boolean
}

const irregularities = [
  'missing span',
  'missing single',
  'missing tail',
  'twice',
  'reordered',
  'late client',
  'shed',
  'stalled',
  'refused but present',
] as const

function cutOf({ cuts }: PlainPlan, { area, started, sent }: GeneratedOperation): Cut | undefined {
  return cuts.find((cut) => cut.area === area && isInSpan(sent ?? started, cut))
}

/** The writes of cut-off primaries, the last writes of some replaced ones, and sometimes two stray writes. */
function pickLost(
  plan: PlainPlan,
  operations: readonly GeneratedOperation[],
  random: SeededRandom,
): readonly GeneratedOperation[] {
  const acks = operations.filter((operation) => isGeneratedAck(operation))
  const tails = new Map(
    plan.epochs
      .slice(0, -1)
      .filter(() => random.chance(0.4))
      .map(({ epoch }) => {
        const last = acks.findLast((ack) => ack.epoch === epoch && cutOf(plan, ack) === undefined)
        return [epoch, (last?.sent ?? 0) - random.between(0, 2) * nsPerSecond]
      }),
  )
  const strays = new Set(!plan.isOrderly && tails.size === 0 && random.chance(0.4) ? random.some(acks, 2) : [])
  return acks.filter(
    (ack) => strays.has(ack) || cutOf(plan, ack) !== undefined || ack.sent > (tails.get(ack.epoch) ?? Infinity),
  )
}

/** Roles are polled, so each event is a little late. */
function promotionsOf({ epochs }: PlainPlan, origin: bigint): readonly TimelineEvent[] {
  return epochs.slice(1).map(({ at, region }) => ({
    atNs: `${origin + BigInt(at + 200e6)}`,
    source: 'client',
    site: region,
    kind: 'promoted',
    reason: 'promoted',
    detail: { region, service: `db-${region}` },
  }))
}

/** Reduces the operations to what a driver reports, and makes some reads stale. IDs are absent or reused. */
function asObserved(
  plan: PlainPlan,
  operations: readonly GeneratedOperation[],
  lost: ReadonlySet<GeneratedOperation>,
  random: SeededRandom,
): readonly GeneratedOperation[] {
  const writes = new Map(operations.map((operation) => [operation.id, operation]))
  const [hasNodes, hasIds] = [random.chance(0.6), random.chance(0.3)]
  const staleShare = !plan.isOrderly && random.chance(0.2) ? random.one([0.03, 0.5, 0.85]) : 0
  return operations.map((operation): GeneratedOperation => {
    if (isGeneratedAck(operation)) {
      const region = hasNodes ? (cutOf(plan, operation)?.node ?? operation.region) : null
      return { ...operation, epoch: null, region, id: hasIds ? `${operation.seq}` : null }
    }
    const write = writes.get(operation.key)
    if (write === undefined) return operation
    const isStale =
      operation.outcome === 'ok' && write.done < operation.started && random.chance(lost.has(write) ? 0.7 : staleShare)
    return { ...operation, key: write.key, status: isStale ? 404 : operation.status }
  })
}

/** Takes the ack from each lost write that a read found. It is still lost. */
function withVanishedWrites(
  operations: readonly GeneratedOperation[],
  surviving: ReadonlySet<string>,
): readonly GeneratedOperation[] {
  const found = operations.filter(
    (operation) => operation.outcome === 'ok' && operation.status !== 404 && !isGeneratedAck(operation),
  )
  const gone = new Set(found.map(({ key }) => key)).difference(surviving)
  return operations.map((operation) =>
    isGeneratedAck(operation) && gone.has(operation.key) ? { ...operation, outcome: 'unknown' } : operation,
  )
}

export function generatePlainHistory(seed: number): PlainHistory {
  const plan = generatePlainPlan(seed)
  const random = new SeededRandom(seed, 31)
  const origin = 1_000_000_000n * BigInt(random.integer(1, 100_000))
  const kinds = new Set(random.some(irregularities, plan.isOrderly ? 0 : random.one([0, 0, 1, 2])))
  const generated = generateOperations(plan, generateClientOverload(plan, kinds, random)).toSorted(
    (left, right) => left.done - right.done,
  )
  const lost = new Set(pickLost(plan, generated, random))
  const surviving = new Set(
    generated.filter((operation) => isGeneratedAck(operation) && !lost.has(operation)).map(({ key }) => key),
  )
  const reported = asObserved(plan, generated, lost, random)
  const observed = !plan.isOrderly && seed % 3 === 0 ? withVanishedWrites(reported, surviving) : reported
  const staleReads = observed.filter(({ status, key }) => status === 404 && surviving.has(key)).length
  const { draft, planted } = plantAnomalies(draftOf(plan, observed, random), kinds, random)
  const record = recordOf(plan, draft, observed, origin)
  const primary = random.chance(0.08) ? null : { keys: surviving.union(draft.refusedKeys) }
  const hasSides = primary !== null && !plan.isOrderly && plan.cuts.length > 0 && seed % 2 === 0
  const old = new Set([...lost, ...generated.slice(0, 200)].map(({ key }) => key))
  const sides = hasSides ? new Map(Object.entries({ old, promoted: primary.keys })) : undefined
  return {
    record: {
      ...record,
      runbook: { ...record.runbook, topology: plainTopology },
      epochBefore: null,
      events: random.chance(0.8) ? promotionsOf(plan, origin) : [],
      stackEvidence: undefined,
      markers: random.chance(0.05)
        ? record.operations.slice(0, 1).map((operation) => ({ ...operation, key: 'lost' }))
        : undefined,
      finalReads: { primary, sides, derived: {} },
    },
    plan,
    // The expected result of a stall assumes that no area is isolated.
    planted: planted.filter(({ kind }) => kind !== 'stalled'),
    origin,
    lost: [...lost],
    staleReads,
    isComplete: !planted.some(({ kind }) => kind.startsWith('missing')),
  }
}
