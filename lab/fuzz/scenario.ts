// Scenarios are dealt from a shuffled deck, so that a short session covers all of them.
import type { z } from 'zod'
import type { runbook } from '#protocol/runbook.ts'
import { SeededRandom } from '#runtime/seeded-random.ts'
import type { GeneratedFault } from './faults.ts'
import type { ExpectedMove } from './planned-moves.ts'

export type RunbookInput = z.input<typeof runbook>
export type StepInput = RunbookInput['method'][number]
export type ScriptStep = StepInput & { readonly move?: Omit<ExpectedMove, 'at'> }

/** Planned moves, to which no random faults are added. */
export interface MoveScript {
  readonly steps: readonly ScriptStep[]
  readonly rollback: NonNullable<RunbookInput['rollback']>
}

/** The first faults of a run, to which random faults and commands are added. */
export interface FaultOpening {
  readonly faults: readonly (GeneratedFault & { readonly fromMs: number })[]
  /** Removes the objectives. The drill's safety checks still apply. */
  readonly mayLoseData?: boolean
}

export type FuzzScenario = { readonly name: string } & (
  | { script(random: SeededRandom): MoveScript }
  | { opening(random: SeededRandom): FaultOpening }
)

const deckSize = 8
const onlyRandom: FuzzScenario = { name: 'random faults', opening: () => ({ faults: [] }) }

/** The runs cycle through the deck. It has every scenario once, and is filled up with runs of only random faults. */
export function shuffleDeck(scenarios: readonly FuzzScenario[], seed: number): readonly FuzzScenario[] {
  const deck = Array.from(
    { length: Math.max(deckSize, scenarios.length) },
    (_, index) => scenarios[index] ?? onlyRandom,
  )
  return new SeededRandom(seed, 0).shuffle(deck)
}
