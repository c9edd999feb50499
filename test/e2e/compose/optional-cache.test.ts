import { cachePitfall, testPitfalls } from '#test/rigs/pitfalls.ts'

testPitfalls([cachePitfall])
