// Decides what `up` and `run` do with an existing world. Pure. Data and active faults are discarded only with the
// user's consent. Stopped and paused containers are resumed.
import { formatCount } from '#schema/values.ts'
import { firedrill } from './host/checkout.ts'

export interface ExistingWorld {
  readonly name: string
  readonly containers: number
  readonly volumes: number
  /** Expected containers that do not exist. */
  readonly absent: readonly string[]
  /** Containers that have ended or were never started. */
  readonly ended: readonly string[]
  readonly paused: readonly string[]
  /** How the topology or images differ from those requested, or null if they match. */
  readonly difference: string | null
  /** The command that recreates the world with the wanted topology. */
  readonly recreate: string
  /** Descriptions of the faults in the ledger, or null if it is unreadable. */
  readonly faults: readonly string[] | null
  /** Number of stored records, or null if unknown. */
  readonly records: number | null
}

/** The world cannot recover without an operator's decision. The message gives the command to run. */
export class DecisionNeeded extends Error {
  override readonly name = 'DecisionNeeded'
}

export type StartupPlan =
  /** `instead` explains what is replaced, or is null if no world exists. */
  | { readonly does: 'create'; readonly instead: string | null }
  | { readonly does: 'use' }
  | { readonly does: 'repair'; readonly start: readonly string[]; readonly thaw: readonly string[] }
  | { readonly does: 'refuse'; readonly why: string }

/** @param mayDelete the user has agreed to delete the existing world */
export function planStartup(world: ExistingWorld, mayDelete: boolean): StartupPlan {
  if (world.containers === 0 && world.volumes === 0) return { does: 'create', instead: null }
  if (mayDelete) return { does: 'create', instead: `this ${describeDeletion(world)}` }
  const beyond = reasonToRecreate(world)
  if (beyond !== null) {
    if (world.records === 0 && world.faults?.length === 0)
      return { does: 'create', instead: `${beyond}, and it contains no data` }
    const heal = world.absent.length > 0 ? `repair it: ${firedrill} fault heal --world ${world.name}; or ` : ''
    return { does: 'refuse', why: `${beyond}; ${heal}${recreateHint(world)}` }
  }
  if (world.faults !== null && world.faults.length > 0)
    return {
      does: 'refuse',
      why: `it has ${world.faults.join(', ')}; heal it: ${firedrill} fault heal --world ${world.name}; or ${recreateHint(world)}`,
    }
  if (world.ended.length + world.paused.length > 0) return { does: 'repair', start: world.ended, thaw: world.paused }
  return { does: 'use' }
}

/** Error message for an existing world that did not become ready. */
export function describeNotReady(world: ExistingWorld, reason: string): string {
  return `${reason}; try ${firedrill} fault heal --world ${world.name}; or ${recreateHint(world)}`
}

/** Describes what removing the world would discard, e.g. "deletes 3 records". */
export function describeDeletion({ records, faults }: ExistingWorld): string {
  const many = records === null ? 'its data' : formatCount(records, 'record')
  return `deletes ${many}${faults === null || faults.length === 0 ? '' : ` and ends ${faults.join(', ')}`}`
}

function reasonToRecreate({ absent, difference }: ExistingWorld): string | null {
  const reasons = [
    ...(difference === null ? [] : [`it was created with different settings (${difference})`]),
    ...(absent.length === 0 ? [] : [`it is missing ${absent.join(', ')}`]),
  ]
  return reasons.length === 0 ? null : reasons.join(', and ')
}

function recreateHint(world: ExistingWorld): string {
  return `recreate it, which ${describeDeletion(world)}: ${world.recreate}`
}
