// Stops the observers, after the load has ended and however it has ended.
import { StepFailed } from '../../steps/branch.ts'
import type { Stage } from './stage.ts'

export const observation: Stage = ({ observations }) => ({
  async setUp() {
    const { obstacle } = observations.find((observed) => observed.obstacle !== undefined) ?? {}
    if (obstacle !== undefined) throw new StepFailed(obstacle)
  },
  async tearDown() {
    await Promise.allSettled(observations.map(async (observed) => observed.stop?.()))
  },
})
