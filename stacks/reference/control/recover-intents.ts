// The watchdog completes or rolls back the operations that their commands have abandoned.
import type { Intent } from '#services/shared/reference/intents.ts'
import { pause } from '#runtime/wait.ts'
import { ordersView, type ReferenceWorld } from './data-set-view.ts'
import { describeIntent, readIntents, settleIntent } from './intents.ts'
import { recoverScaling } from './scaling.ts'

const longPollMs = 30_000
const retryMs = 1000

/** Retries each abandoned operation until it succeeds. @throws Error if the WAN does not respond */
export async function recoverIntents(world: ReferenceWorld, log: (line: string) => void): Promise<void> {
  const attempt = async (intent: Intent): Promise<void> => {
    const outcome = await settleIntent(world.gateway, intent.id, recoverScaling(ordersView(world), intent))
    const message = `${outcome} the unfinished ${describeIntent(intent)}`
    log(message)
    await world.wan.recordHealNotice(message)
  }
  for (;;) {
    const intents = await readIntents(world.gateway, longPollMs)
    // An error is stored in its intent, where `status` finds it.
    await Promise.allSettled(intents.filter(({ abandoned }) => abandoned !== null).map(attempt))
    await pause(retryMs)
  }
}
