// The model of `register`. Values are unique, and `replaced` links each put to the values that its replica held.
import type { lostUpdateKinds } from '#schema/journal/consistency.ts'
import { indexEarlierReads, precedes, replicaOf, unexpectedValue } from './model.ts'
import type { Answer, Fate, Finding, Interpretation, KeyHistory, Model, Read, Step, Write } from './model.ts'

/** Values that a replica held in place of a put, and the operations that show it. */
interface Winner {
  readonly values: readonly number[]
  readonly steps: readonly Step[]
}

const explanations: Readonly<Record<(typeof lostUpdateKinds)[number], string>> = {
  'causal-order-violated': 'which its replica or its client had already observed',
  'earlier-write-won': 'which was acknowledged before it was sent',
  'concurrent-write-won': 'which was written without knowledge of it',
}

export class RegisterModel implements Model {
  readonly #history: KeyHistory
  readonly #puts: ReadonlyMap<number, Write>
  /** For each value, the values that it replaced directly or transitively. */
  readonly #ancestors = new Map<number, ReadonlySet<number>>()
  /** Puts that took effect without reporting the values that they replaced. */
  readonly #unlinked: readonly Write[]
  readonly #readInSession
  readonly #readAtReplica

  constructor(history: KeyHistory) {
    const { writes, reads, finals } = history
    this.#history = history
    this.#puts = new Map(writes.map((put) => [Number(put.value), put]))
    for (const [value, { replaced }] of this.#puts) {
      const ancestors = new Set(replaced)
      for (const ancestor of ancestors)
        for (const older of this.#puts.get(ancestor)?.replaced ?? []) ancestors.add(older)
      this.#ancestors.set(value, ancestors)
    }
    const observed = new Set([...writes, ...reads, ...finals].flatMap(valuesBefore))
    this.#unlinked = writes.filter((put) => !put.replaced && (put.outcome === 'ok' || observed.has(Number(put.value))))
    this.#readInSession = indexEarlierReads(reads, ({ area }) => area)
    this.#readAtReplica = indexEarlierReads(reads, replicaOf)
  }

  interpret(read: Read): Interpretation {
    const { values } = read
    const unwritten = values.filter((value) => this.#history.isComplete && !this.#puts.has(value))
    const findings = unwritten.map((value) => unexpectedValue(read, value))
    const summary = 'Concurrent puts were kept as siblings.'
    if (values.length > 1) findings.push({ kind: 'siblings', summary, steps: [...this.#putsOf(values), read] })
    const reflects = (put: Write): Answer => {
      if (values.some((value) => value === put.value || this.#descends(value, put.value))) return 'yes'
      return values.every((value) => this.#isOlder(value, put)) ? 'no' : 'undetermined'
    }
    return { findings, reflects }
  }

  fate(put: Write, inFinals: Answer): Fate {
    const { writes, finals, isComplete } = this.#history
    const value = Number(put.value)
    if (finals.some(({ values }) => values.includes(value))) return 'kept'
    if (inFinals === 'yes') return 'overwritten'
    const winners = this.#winnersOver(put)
    const [first] = winners
    if (first === undefined || finals.every(({ values }) => values.length === 0)) {
      const summary = `The put ${value} took effect, but the key has no final value.`
      return { kind: 'missing-writes', summary, steps: [put, ...finals] }
    }

    const wasObserved = (other: number): boolean => this.#descends(value, other) || !!this.#readInSession(put, other)
    const observed = winners.find(({ values }) => values.every(wasObserved))
    if (observed) return this.#loss('causal-order-violated', put, observed)

    if (writes.some((other) => other.replaced?.includes(value))) return 'overwritten'

    const earlier = winners.find(({ values }) => values.every((other) => this.#isOlder(other, put)))
    if (earlier) return this.#loss('earlier-write-won', put, earlier)

    const overwriter = this.#unlinked.find((other) => other !== put && !this.#isOlder(Number(other.value), put))
    if (overwriter?.outcome === 'ok') return { doubt: 'the driver does not report the values that a put replaced' }
    if (overwriter || !isComplete) return { doubt: 'a put with an unknown outcome may have overwritten another put' }
    return this.#loss('concurrent-write-won', put, first)
  }

  /**
   * The states that replaced a put: the later states of its replica that lack its value, followed by the final state.
   */
  #winnersOver(put: Write): readonly Winner[] {
    const { writes, reads, finals } = this.#history
    const value = Number(put.value)
    // A cache may return a state from before the put. A read is evidence only if the replica had already returned the
    // put, and has moved on to a value that the put did not replace.
    const isCurrent = (step: Step): boolean =>
      !('values' in step) ||
      (!!this.#readAtReplica(step, value) && !step.values.some((observed) => this.#descends(value, observed)))
    const later = [...writes, ...reads]
      .filter((step) => put.node !== null && step.node === put.node && precedes(put, step) && isCurrent(step))
      .map((step) => ({ values: valuesBefore(step), steps: [step] }))
    const final = { values: [...new Set(finals.flatMap(valuesBefore))], steps: finals }
    return [...later, final].filter(({ values }) => values.length > 0 && !values.includes(value))
  }

  #loss(kind: keyof typeof explanations, put: Write, { values, steps }: Winner): Finding {
    const reads = values.flatMap((value) => this.#readInSession(put, value) ?? [])
    const summary = `The put ${Number(put.value)} lost against ${values.join(' and ')}, ${explanations[kind]}.`
    return { kind, summary, steps: [...this.#putsOf(values), ...reads, put, ...steps] }
  }

  #descends(value: Write['value'], ancestor: Write['value']): boolean {
    return this.#ancestors.get(Number(value))?.has(Number(ancestor)) === true
  }

  #isOlder(value: number, put: Write): boolean {
    return this.#descends(put.value, value) || precedes(this.#puts.get(value), put)
  }

  #putsOf(values: readonly number[]): readonly Write[] {
    return values.flatMap((value) => this.#puts.get(value) ?? [])
  }
}

function valuesBefore(step: Step): readonly number[] {
  return 'values' in step ? step.values : (step.replaced ?? [])
}
