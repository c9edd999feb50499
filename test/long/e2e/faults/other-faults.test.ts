// The fault kinds that test/e2e/faults/every-fault.test.ts leaves out.
import { kindsTestedElsewhere, testFaultKinds } from '#test/rigs/every-fault.ts'

testFaultKinds((kind) => kindsTestedElsewhere.includes(kind))
