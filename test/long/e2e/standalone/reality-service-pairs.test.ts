// See "Real events" in contributing/test-rigs.md.
import { comparePair } from '#test/reality/compare-pair.ts'
import { servicePairs } from '#test/reality/pairs.ts'

for (const pair of servicePairs) comparePair(pair)
