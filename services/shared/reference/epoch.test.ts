import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { compareLsns, lsnFromBigInt } from './epoch.ts'

test('LSNs compare numerically, regardless of their number of digits', () => {
  const half = fc.oneof(fc.bigInt(0n, 0x1fn), fc.bigInt(0n, 0xffffffffn))
  const position = fc.tuple(half, half).map(([high, low]) => (high << 32n) + low)
  const agrees = (left: bigint, right: bigint): void =>
    assert.equal(Math.sign(compareLsns(lsnFromBigInt(left), lsnFromBigInt(right))), Math.sign(Number(left - right)))
  fc.assert(fc.property(position, position, agrees), { numRuns: 2000 })
})
