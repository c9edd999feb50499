import { testPitfalls } from '#test/rigs/pitfalls.ts'

testPitfalls(['no-persistence'])
