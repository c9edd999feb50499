// Lists the multi-step operations that have begun and not ended, each from the component that keeps its state.
import { latestJobPerRegion } from '#services/shared/reference/provisioner.ts'
import { waitUntil } from '#util/wait.ts'
import { type DataSetView, dataSetViews, type ReferenceWorld } from './data-set-view.ts'
import { describeIntent, readIntents } from './intents.ts'
import { readProvisioner } from './device-calls.ts'
import { readControllersView } from './view-world.ts'

const finishedWithinMs = 120_000

export interface PendingOperation {
  /** `scaling`, or the kind of a controller's move, such as `switchover`. */
  readonly kind: string
  readonly description: string
  /** Its current step, or the reason why it is waiting. */
  readonly state: string
}

export function formatPendingOperation({ description, state }: PendingOperation): string {
  return `${description}: ${state}`
}

/** The operations that the watchdog is responsible for. @throws Error if the WAN does not respond */
async function readWatchdogOperations(world: ReferenceWorld): Promise<readonly PendingOperation[]> {
  // Read the intents first, because one is removed only after its jobs have been queued.
  const intents = (await readIntents(world.gateway)).map((intent) => {
    const { abandoned } = intent
    const state = abandoned === null ? 'running' : `the watchdog will finish it (${abandoned})`
    return { kind: 'scaling', description: describeIntent(intent), state }
  })
  const { orders, broken } = await readProvisioner(world)
  const jobs = latestJobPerRegion(orders).filter(({ doneNs }) => doneNs === null)
  const state = broken === null ? 'running' : `waiting for the provisioner (${broken.mode})`
  return [
    ...intents,
    ...jobs.map(({ region, size }) => ({
      kind: 'scaling',
      description: `scaling of region ${region} to ${size} size`,
      state,
    })),
  ]
}

/** @returns the operations that are still pending after two minutes. @throws Error if the WAN does not respond */
export function waitForWatchdogOperations(
  world: ReferenceWorld,
  note?: (text: string) => void,
): Promise<readonly string[]> {
  const poll = async (): Promise<readonly string[]> => (await readWatchdogOperations(world)).map(formatPendingOperation)
  return waitUntil(poll, finishedWithinMs, AbortSignal.any([]), note)
}

async function readDataSetOperations(view: DataSetView): Promise<readonly PendingOperation[]> {
  const { controllers } = await readControllersView(view)
  const { name } = view.dataSet
  const moves = Object.values(controllers).flatMap((status) => status?.move ?? [])
  return moves.map(({ kind, to, phase, ageMs }) => ({
    kind,
    description: `${kind} of ${name}${to === null ? '' : ` to region ${to}`}`,
    state: `${phase}, began ${Math.round(ageMs / 1000)} s ago`,
  }))
}

/** Omits the operations of controllers that do not respond. @throws Error if the WAN does not respond */
export async function readPendingOperations(world: ReferenceWorld): Promise<readonly PendingOperation[]> {
  return (await Promise.all([...dataSetViews(world).map(readDataSetOperations), readWatchdogOperations(world)])).flat()
}
