// What a drill waited for at the provisioner, from the controllers' events. It is told, and no figure is computed from it.
import type { TimelineEvent } from '#protocol/timeline.ts'
import { formatMs } from '#runbook/objectives.ts'

/** A sentence for each epoch whose primary had to be scaled up. @param events in order of time */
export function scalingTexts(events: readonly TimelineEvent[]): readonly string[] {
  const told = events.filter(({ source, kind }) => source === 'controller' && kind.startsWith('provision'))
  return [...Map.groupBy(told, ({ epoch }) => epoch)].flatMap(([epoch, own]) => {
    const [first] = own
    // It was at full size already.
    if (first === undefined || first.kind === 'provisioned') return []
    const done = own.find(({ kind }) => kind === 'provisioned')
    const took =
      done === undefined
        ? 'was not seen to reach its full size'
        : `took ${formatMs(Number(BigInt(done.atNs) - BigInt(first.atNs)) / 1e6)} to reach its full size`
    const refusal = own.find(({ kind }) => kind === 'provision-refused')
    const refused = refusal === undefined ? '' : ` Meanwhile: ${refusal.reason}.`
    return [`Region ${String(first.detail?.['region'])}, the primary of epoch ${epoch}, ${took}.${refused}`]
  })
}
