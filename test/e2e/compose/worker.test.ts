import { defaultPitfall, testPitfalls } from '#test/rigs/pitfalls.ts'

testPitfalls([defaultPitfall])
