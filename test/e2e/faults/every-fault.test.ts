// The fault kinds that CI can try only on the reference stack.
import { kindsTestedElsewhere, testFaultKinds } from '#test/rigs/every-fault.ts'

testFaultKinds((kind) => !kindsTestedElsewhere.includes(kind))
