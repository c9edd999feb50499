// Finds the message with which a worker produces its effect, by letting its messages pass one at a time
// (contributing/fault-injection.md#crashes).

/** The next message of one connection. */
export interface HeldMessage {
  readonly pod: string
  readonly port: number
  /** Its destination, its length and, if it is short, that of the previous message, which tells one COMMIT from another. */
  readonly shape: string
}

export interface Stepper {
  /**
   * Lets these messages pass, and holds all again until the effects have had time to appear.
   * @param shapes if present, messages with these shapes pass too, and so do the handshakes of new connections
   */
  step(
    messages: readonly HeldMessage[],
    shapes?: readonly string[],
  ): Promise<{ readonly passed: readonly HeldMessage[]; readonly held: readonly HeldMessage[] }>
  /** The number of effects so far; null if they cannot be read. */
  countEffects(): Promise<number | null>
  /** Waits for any late effects of earlier messages. */
  settle(): Promise<void>
  isOver(): boolean
}

/**
 * A shape is suspected if an effect appears in a step that passes it, and proven if that happens again when it passes
 * alone. Returns held messages with a proven shape, or none if there is no proof.
 */
export async function advanceToEffect(stepper: Stepper): Promise<readonly HeldMessage[]> {
  const verdicts = new Map<string, 'harmless' | 'suspected' | 'proven'>()
  const shapesThatAre = (verdict: string) => [...verdicts.keys()].filter((shape) => verdicts.get(shape) === verdict)
  let held: readonly HeldMessage[] = []
  let suspect: HeldMessage | undefined
  let count = await stepper.countEffects()
  while (!stepper.isOver()) {
    // Two trials in a row could hold the other connections beyond their timeouts.
    suspect = suspect === undefined ? held.find(({ shape }) => verdicts.get(shape) === 'suspected') : undefined
    const result = await (suspect === undefined
      ? stepper.step(held, shapesThatAre('harmless'))
      : stepper.step([suspect]))
    const before = count
    count = await stepper.countEffects()
    if (before === null || count === null) return []
    const open = result.passed.filter(({ shape }) => verdicts.get(shape) !== 'harmless')
    if (count === before) for (const { shape } of open) verdicts.set(shape, 'harmless')
    else if (open.length === 0) for (const shape of shapesThatAre('harmless')) verdicts.delete(shape)
    else for (const { shape } of open) verdicts.set(shape, suspect === undefined ? 'suspected' : 'proven')
    held = result.held
    const effects = held.filter(({ shape }) => verdicts.get(shape) === 'proven')
    if (effects.length === 0) continue
    await stepper.settle()
    const settled = await stepper.countEffects()
    if (settled === count) return effects
    // An effect appeared although every message was held, so the steps prove nothing.
    verdicts.clear()
    count = settled
  }
  return []
}
