import { lastLines } from './host/child-process.ts'
import { type RunningWorld, targetName } from './running-world.ts'

/** Containers are not restarted, so there is no point in waiting after an exit. */
export async function findExit(world: RunningWorld): Promise<Error | null> {
  const ended = (await world.containers()).find(({ state }) => state === 'exited' || state === 'dead')
  if (ended === undefined) return null
  return new Error(`${targetName(ended)} exited: ${lastLines(await world.logs(ended), 1).slice(0, 300)}`)
}
