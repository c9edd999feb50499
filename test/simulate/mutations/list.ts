// All mutations that the simulator must detect, in protocol order.
import { appMutations } from './app-mutations.ts'
import { archiveMutations } from './archive-mutations.ts'
import { diskMutations } from './disk-mutations.ts'
import { pairMutations } from './pair-mutations.ts'
import { patternMutations } from './pattern-mutations.ts'
import { promiseMutations } from './promise-mutations.ts'
import { switchoverMutations } from './switchover-mutations.ts'
import type { Mutation } from './mutation.ts'

export const mutations: readonly Mutation[] = [
  ...promiseMutations,
  ...diskMutations,
  ...pairMutations,
  ...switchoverMutations,
  ...appMutations,
  ...patternMutations,
  ...archiveMutations,
]
