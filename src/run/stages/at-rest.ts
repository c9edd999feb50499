// Takes the place of the load in a case at rest. It makes a few writes, and its teardown reads the result and heals.
import type { Stage } from './under-load/stage.ts'
import { describeInterruption } from './under-load/stage.ts'
import { noOverrides } from '#schema/steering/commands.ts'

export const rest: Stage = (run, { interruptions }) => {
  const { options, collector, steps, drill, signal } = run
  const cleanup = new DisposableStack()

  async function heal(note: (text: string) => void): Promise<void> {
    for (const error of await steps.liveFaults.healRest(note, ({ permanent }) => permanent === true))
      if (!interruptions.some((reason) => reason.endsWith(error))) interruptions.push(error)
    await steps.syncTraffic(note, noOverrides)
  }

  return {
    async setUp() {
      // The state observer pauses the apps.
      cleanup.use(steps.liveFaults.expectStops(collector.clock))
      if (!options.world.topology.lacksAccount)
        await Promise.all(collector.loads.map((load) => load.writeMarkers(drill)))
    },
    async tearDown() {
      using _stops = cleanup
      try {
        await steps.waitForCommands()
        if (interruptions.length === 0) await steps.judge.readAfterLoad()
        if (!signal.aborted) await steps.judge.completeEvidence()
      } catch (error) {
        interruptions.push(describeInterruption(error))
      }
      if (options.lost?.aborted !== true) await options.progress.step('Heal', heal)
      await collector.finish()
    },
  }
}
