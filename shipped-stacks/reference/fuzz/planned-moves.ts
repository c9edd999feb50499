// Checks that a planned move fails no request, whether it completes, is refused or is aborted. Pure.
import type { DataSetEvidence, FuzzScript, InvariantCheck, StepInput } from '#schema/fuzz.ts'

export const moveInvariant = 'a planned move fails no request'

/** A move that starts in a steady state, with no later fault. */
export interface ExpectedMove {
  /** The step's path, such as `method[3]`. */
  readonly at: string
  readonly variant: string
  /** `refused` includes an abort. */
  readonly outcome: 'completed' | 'refused' | 'either'
}

/**
 * A move is accountable for the requests of all data sets until the next move or the end of the load. This does not use
 * the journal's incidents, because a background fault would explain an outage that the move caused.
 */
export function checkPlannedMoves(
  moves: readonly ExpectedMove[],
  dataSets: readonly DataSetEvidence[],
): readonly InvariantCheck[] {
  const steps = dataSets[0]?.journal.steps ?? []
  const executed = moves.flatMap((move) => {
    // A move's own start time excludes preparations such as scaling up.
    const previous = steps[steps.findIndex(({ at }) => at === move.at) - 1]
    return previous === undefined ? [] : [{ ...move, fromNs: BigInt(previous.toNs) }]
  })
  // The drill's own checks cover overloaded clients.
  const failures = dataSets.flatMap(({ operations }) =>
    operations.filter(({ outcome, probe, shed }) => outcome !== 'ok' && !probe && !shed),
  )
  return executed.map(({ at, variant, outcome: expected, fromNs }, index) => {
    const toNs = executed[index + 1]?.fromNs ?? Infinity
    const isDuring = (ns: string | null): boolean => ns !== null && BigInt(ns) >= fromNs && BigInt(ns) < toNs
    const failed = failures.filter(({ doneNs }) => isDuring(doneNs))
    const [error] = dataSets.flatMap(({ journal }) => journal.steps.find((step) => step.at === at)?.failed ?? [])
    const hasMoved = dataSets.some(({ journal }) =>
      journal.epochs.some(({ region, atNs }) => region !== null && isDuring(atNs)),
    )
    const outcome = hasMoved ? 'completed' : 'refused'
    const result = (status: InvariantCheck['status'], reason: string): InvariantCheck => {
      return { invariant: moveInvariant, variant: `${variant}, ${outcome}`, status, reason: `${at}: ${reason}` }
    }
    const [first] = failed
    if (first !== undefined)
      return result('fail', `${failed.length} requests failed, first a ${first.kind} in ${first.area}: ${first.reason}`)
    if (error !== undefined) return result('fail', error)
    if (expected === 'refused' && outcome !== expected) return result('fail', 'the move must be refused or aborted')
    if (expected === 'completed' && !hasMoved)
      return result('unknown', 'the move was refused or aborted in a healthy world')
    if (dataSets.some(({ journal }) => journal.requests.failed === null))
      return result('unknown', 'not all operations were collected')
    return result('pass', 'no request failed')
  })
}

export type ScriptStep = StepInput & { readonly move?: Omit<ExpectedMove, 'at'> }

export function moveScript(steps: readonly ScriptStep[], rollback: FuzzScript['rollback'] = []): FuzzScript {
  const moves = steps.flatMap(({ move }, index) => (move === undefined ? [] : [{ ...move, at: `method[${index}]` }]))
  return {
    steps: steps.map(({ move: _move, ...step }) => step),
    rollback,
    check: (dataSets) => checkPlannedMoves(moves, dataSets),
  }
}
