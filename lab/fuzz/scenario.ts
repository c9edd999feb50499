// Scenarios are dealt from a shuffled deck, so that a short session covers all of them.
import { SeededRandom } from '#runtime/seeded-random.ts'
import type { FuzzScenario } from '#harness/fuzz-profile.ts'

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
