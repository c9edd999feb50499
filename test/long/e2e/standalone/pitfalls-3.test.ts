// An eighth of the catalog, because all of it exceeds the time limit of a test file.
import { longPitfalls, testPitfalls } from '#test/rigs/pitfalls.ts'

testPitfalls(longPitfalls.filter((_, index) => index % 8 === 2))
