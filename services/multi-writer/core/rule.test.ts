import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { Write } from '#services/shared/multi-writer/api.ts'
import { max } from './by-value.ts'
import { counter } from './counter.ts'
import { lww } from './lww.ts'
import { orSet } from './or-set.ts'
import { type Entry, mergeEntries, propose, readEntry, type Rule, type WriteId } from './rule.ts'
import { siblings } from './siblings.ts'
import { applyRead, type Value } from './values.ts'

type Event = Readonly<{ write: Write; id: WriteId; past: ReadonlySet<Event> }>
type Snapshot = Readonly<{ entry: Entry; events: ReadonlySet<Event> }>

const small = fc.integer({ min: -3, max: 3 })
const writes = (...types: Exclude<Write['type'], 'transfer'>[]) =>
  fc.record({ type: fc.constantFrom(...types), value: small })
const transfers = fc.record({
  type: fc.constant('transfer'),
  value: fc.record({ from: fc.nat(3), to: fc.nat(3), amount: small }),
})

/** Every state of three replicas that write with arbitrary stamps, and merge earlier states in any order. */
function snapshots(rule: Rule, anyWrite: fc.Arbitrary<Write>): fc.Arbitrary<Snapshot[]> {
  const step = fc.tuple(fc.constantFrom('x', 'y', 'z'), anyWrite, fc.nat(3), fc.option(fc.nat(), { freq: 2 }))
  return fc.array(step, { minLength: 3, maxLength: 30, size: 'max' }).map((steps) => {
    const [all, replicas] = [[] as Snapshot[], new Map<string, Snapshot>()]
    for (const [origin, write, stamp, source] of steps) {
      const { entry, events: past = new Set<Event>() } = replicas.get(origin) ?? {}
      const id = { origin, seq: all.length + 1, stamp: String(stamp) }
      const received = source === null ? undefined : all[source % all.length]
      const incoming = received ?? { entry: propose(rule, entry, write, id), events: new Set([{ write, id, past }]) }
      all.push({ entry: mergeEntries(rule, entry, incoming.entry), events: past.union(incoming.events) })
      replicas.set(origin, all.at(-1)!)
    }
    return all
  })
}

const valuesOf = (events: Event[]): Value =>
  [...new Set(events.map(({ write }) => Number(write.value)))].toSorted((left, right) => left - right)
const rank = ({ id }: Event): string => `${id.stamp}${id.origin}${100 + id.seq}`
function balances(events: Event[]): Value {
  const totals = [0, 0, 0, 0]
  for (const { value } of events.map(({ write }) => write)) {
    if (typeof value === 'number') totals[0]! += value
    else {
      totals[value.from]! -= value.amount
      totals[value.to]! += value.amount
    }
  }
  return totals
}
const isRemoved = (insert: Event, events: Event[]): boolean =>
  events.some(({ write, past }) => write.type === 'remove' && write.value === insert.write.value && past.has(insert))

/** Each rule with its writes, and its specification in terms of the observed writes. */
const cases: Record<string, [Rule, fc.Arbitrary<Write>, (events: Event[]) => Value]> = {
  lww: [lww, writes('put'), (all) => valuesOf(all.filter((entry) => all.every((other) => rank(other) <= rank(entry))))],
  counter: [counter, fc.oneof(writes('increment'), transfers), balances],
  set: [
    orSet,
    writes('insert', 'remove'),
    (all) => valuesOf(all.filter((entry) => entry.write.type === 'insert' && !isRemoved(entry, all))),
  ],
  max: [max, writes('put'), (all) => valuesOf(all).slice(-1)],
  siblings: [
    siblings(3),
    writes('put'),
    (all) => valuesOf(all.filter((entry) => !all.some(({ past }) => past.has(entry)))),
  ],
}

for (const [name, [rule, anyWrite, specify]] of Object.entries(cases)) {
  const merge = (left: Entry, right: Entry): Entry => mergeEntries(rule, left, right)
  test(`${name} is commutative, associative and idempotent`, () => {
    const triples = snapshots(rule, anyWrite).chain((all) => {
      const entry = fc.constantFrom(...all.map((write) => write.entry))
      return fc.tuple(entry, entry, entry)
    })
    const laws = fc.property(triples, ([x, y, z]) => {
      assert.deepEqual(merge(x, y), merge(y, x))
      assert.deepEqual(merge(merge(x, y), z), merge(x, merge(y, z)))
      assert.deepEqual(merge(x, x), x)
    })
    fc.assert(laws, { numRuns: 300 })
  })

  test(`${name} matches its specification in every state`, () => {
    fc.assert(
      fc.property(snapshots(rule, anyWrite), (all) => {
        for (const { entry, events } of all)
          assert.deepEqual(
            applyRead(readEntry(rule, entry), name === 'counter' ? 'balances' : 'get'),
            specify([...events]),
          )
      }),
    )
  })
}
