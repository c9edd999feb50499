// A third of the catalog, because all of it exceeds the time limit of a test file.
import { pitfalls, testPitfalls } from '#test/rigs/pitfalls.ts'

testPitfalls(pitfalls.filter((_, index) => index % 3 === 2))
