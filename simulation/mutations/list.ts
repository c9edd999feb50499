// Every mutation that must be found, in the order of the protocol.
import { appMutations } from './of-apps.ts'
import { diskMutations } from './of-disks.ts'
import { pairMutations } from './of-pairs.ts'
import { patternMutations } from './of-patterns.ts'
import { promiseMutations } from './of-promises.ts'
import type { Mutation } from './mutation.ts'

export const mutations: readonly Mutation[] = [
  ...promiseMutations,
  ...diskMutations,
  ...pairMutations,
  ...appMutations,
  ...patternMutations,
]
