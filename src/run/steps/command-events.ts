import type { Collector } from '#observe/collector.ts'
import type { CommandListener } from '#extensions/stack.ts'
import { commandStepKind } from '#schema/record/timeline.ts'
import type { CommandProgress } from './command-progress.ts'

/** Adds the progress of an operator command to the timeline and, by data set, to `progress`. */
export function recordCommand(
  collector: Collector,
  kind: string,
  progress: Map<string, CommandProgress>,
  onSent: (atNs: bigint) => void,
): Required<Omit<CommandListener, 'signal' | 'report' | 'compareData'>> {
  return {
    async onSend(dataSet, to) {
      const of = collector.loads.length === 1 ? '' : ` of ${dataSet}`
      const sentNs = await collector.note('command', `${kind}${of} to ${to ?? 'the best candidate'}`)
      progress.set(dataSet, { fromNs: sentNs.toString() })
      onSent(sentNs)
    },
    async promoted(service, region) {
      await collector.note('promoted', `${service} was promoted`, { service, region })
    },
    async stepEnded(step) {
      await collector.note(commandStepKind, step.title, step)
    },
    async ended(dataSet, failed) {
      const toNs = (await collector.clock.now()).atNs.toString()
      progress.set(dataSet, { ...progress.get(dataSet), toNs, failed })
    },
  }
}
