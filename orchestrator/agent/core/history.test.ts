import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { comparePositions, lsnFromBigInt, type History } from '#services/shared/reference/epoch.ts'
import { effectiveHistory, extendHistory, validateHistory, positionAt, compareWal } from './history.ts'

const lsn = (value: number): string => lsnFromBigInt(BigInt(value))
const entry = (epoch: number, start: number): History[number] => ({ epoch, startLsn: lsn(start) })

void test('a position has the epoch of its last flushed byte', () => {
  const history = [entry(1, 100), entry(3, 200)]
  assert.deepEqual(positionAt(history, lsn(100)), { epoch: 0, lsn: lsn(100) })
  assert.deepEqual(positionAt(history, lsn(101)), { epoch: 1, lsn: lsn(101) })
  assert.deepEqual(positionAt(history, lsn(200)), { epoch: 1, lsn: lsn(200) })
  assert.deepEqual(positionAt(history, lsn(201)), { epoch: 3, lsn: lsn(201) })
})

void test('positions are compared by epoch before LSN', () => {
  assert.ok(comparePositions({ epoch: 2, lsn: lsn(0x900) }, { epoch: 3, lsn: lsn(0x10) }) < 0)
  assert.ok(comparePositions({ epoch: 3, lsn: '1/0' }, { epoch: 3, lsn: '0/FFFFFFFF' }) > 0)
})

void test('within an epoch, positions are compared numerically, regardless of padding', () => {
  const bytes = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n })
  // Later versions of Postgres may pad the lower half.
  const padded = (value: bigint): string => lsnFromBigInt(value).replace(/[^/]+$/, (low) => low.padStart(8, '0'))
  fc.assert(
    fc.property(bytes, fc.oneof(bytes, fc.constant(null)), (left, other) => {
      const right = other ?? left
      const order = comparePositions({ epoch: 1, lsn: lsnFromBigInt(left) }, { epoch: 1, lsn: padded(right) })
      assert.equal(Math.sign(order), left < right ? -1 : left > right ? 1 : 0)
    }),
  )
})

void test('the unacked tail of an old primary is divergent from where the next epoch begins', () => {
  const primary = [entry(1, 100), entry(2, 200)]
  assert.deepEqual(compareWal([entry(1, 100)], lsn(250), primary), { kind: 'divergent', forkLsn: lsn(200) })
  assert.deepEqual(compareWal([entry(1, 100)], lsn(200), primary), { kind: 'prefix' })
})

void test('WAL diverges at an epoch that only one node has', () => {
  const own = [entry(1, 100), entry(2, 200)]
  assert.deepEqual(compareWal(own, lsn(230), [entry(1, 100), entry(3, 220)]), { kind: 'divergent', forkLsn: lsn(200) })
  assert.deepEqual(compareWal(own, lsn(230), [entry(1, 100), entry(3, 150)]), { kind: 'divergent', forkLsn: lsn(150) })
  // The epoch was started but has no flushed WAL, so nothing diverges.
  assert.deepEqual(compareWal(own, lsn(200), [entry(1, 100), entry(3, 220)]), { kind: 'prefix' })
})

void test('validation describes the problem in a malformed history', () => {
  assert.equal(validateHistory([entry(1, 100), entry(2, 100)], 2), null)
  assert.match(validateHistory([entry(2, 100), entry(2, 200)], 2) ?? '', /epochs must increase/)
  assert.match(validateHistory([entry(1, 200), entry(2, 100)], 2) ?? '', /start at or after/)
  assert.match(validateHistory([entry(1, 100)], 2) ?? '', /must end with epoch 2/)
  assert.match(validateHistory([], 2) ?? '', /ends with none/)
})

/** A model node: its WAL, in which each byte is labelled with its epoch, and its history. */
type Node = { bytes: string[]; history: History }

const copyUpTo = (source: Node, length: number): Node => ({
  bytes: source.bytes.slice(0, length),
  history: effectiveHistory(source.history, lsn(length)),
})

/** Nodes after a random sequence of promotions, writes and copies. Epochs are unique. */
const worlds = fc
  .array(
    fc.record({
      node: fc.nat(2),
      from: fc.nat(2),
      keep: fc.nat(40),
      write: fc.nat(5),
      kind: fc.constantFrom('begin' as const, 'copy' as const),
    }),
    { maxLength: 30 },
  )
  .map((steps) => {
    const nodes: Node[] = [0, 1, 2].map(() => ({ bytes: [], history: [] }))
    for (const [index, step] of steps.entries()) {
      const source = nodes[step.from]
      const node = nodes[step.node]
      assert.ok(source !== undefined && node !== undefined)
      if (step.kind === 'copy') nodes[step.node] = copyUpTo(source, Math.min(step.keep, source.bytes.length))
      else {
        node.history = extendHistory(node.history, lsn(node.bytes.length), index + 1)
        for (let byte = 0; byte < step.write; byte += 1) node.bytes.push(`${index + 1}`)
      }
    }
    return nodes
  })

void test('property: comparing histories finds the same prefix or fork point as comparing bytes', () => {
  fc.assert(
    fc.property(worlds, fc.nat(2), fc.nat(2), (nodes, first, second) => {
      const own = nodes[first]
      const primary = nodes[second]
      assert.ok(own !== undefined && primary !== undefined)
      // Every primary starts its own epoch before it has followers.
      const history = extendHistory(primary.history, lsn(primary.bytes.length), 1000)
      const relation = compareWal(own.history, lsn(own.bytes.length), history)
      const shared = own.bytes.findIndex((byte, index) => byte !== primary.bytes[index])
      const isPrefix = shared === -1
      assert.equal(relation.kind === 'prefix', isPrefix)
      if (relation.kind === 'divergent') assert.equal(relation.forkLsn, lsn(shared))
    }),
    { numRuns: 2000 },
  )
})

void test('property: the epoch of a position is the epoch of the last WAL byte', () => {
  fc.assert(
    fc.property(worlds, (nodes) => {
      for (const node of nodes) {
        const position = positionAt(node.history, lsn(node.bytes.length))
        assert.equal(position.epoch, Number(node.bytes.at(-1) ?? 0))
      }
    }),
  )
})
