// What becomes of a world that is there already when `up` or `run` wants one of its name: pure. Data and faults in force are never
// removed unless somebody has said so; what is only dead or paused is brought back.

/** What there is of a world. */
export interface ExistingWorld {
  readonly name: string
  readonly containers: number
  readonly volumes: number
  /** Containers of a standard world that Docker does not have. */
  readonly absent: readonly string[]
  /** Containers that have ended or were never started. */
  readonly ended: readonly string[]
  readonly paused: readonly string[]
  /** How its topology or its images differ from what is wanted; null: they don't. */
  readonly difference: string | null
  /** The command that recreates it with the wanted topology. */
  readonly recreate: string
  /** Faults that its ledger has, as people are told them; null: the ledger can't be read. */
  readonly faults: readonly string[] | null
  /** Orders that its Postgres has, beyond those by which `up` tries it; null: no Postgres can be asked. */
  readonly orders: number | null
}

export type Course =
  /** There is nothing that anybody would miss. */
  | { readonly does: 'make'; readonly instead: string | null }
  | { readonly does: 'use' }
  | { readonly does: 'mend'; readonly start: readonly string[]; readonly thaw: readonly string[] }
  | { readonly does: 'refuse'; readonly why: string }

/** @param mayGo somebody has said that whatever is there may go */
export function courseFor(world: ExistingWorld, mayGo: boolean): Course {
  if (world.containers === 0 && world.volumes === 0) return { does: 'make', instead: null }
  if (mayGo) return { does: 'make', instead: `this ${deletes(world)}` }
  const beyond = beyondMending(world)
  if (beyond !== null) {
    if (world.orders === 0 && world.faults?.length === 0)
      return { does: 'make', instead: `${beyond}, and nobody has written to it` }
    const heal = world.absent.length > 0 ? `bring it back: ./firedrill heal --world ${world.name}; or ` : ''
    return { does: 'refuse', why: `${beyond}; ${heal}${recreated(world)}` }
  }
  if (world.faults !== null && world.faults.length > 0)
    return {
      does: 'refuse',
      why: `it has ${world.faults.join(', ')}; heal it: ./firedrill heal --world ${world.name}; or ${recreated(world)}`,
    }
  if (world.ended.length + world.paused.length > 0) return { does: 'mend', start: world.ended, thaw: world.paused }
  return { does: 'use' }
}

/** Of a world that was used or mended and does not become ready. */
export function notReady(world: ExistingWorld, reason: string): string {
  return `${reason}; try ./firedrill heal --world ${world.name}; or ${recreated(world)}`
}

/** What is lost with it, in words. */
export function deletes({ orders, faults }: Pick<ExistingWorld, 'orders' | 'faults'>): string {
  const many = orders === null ? 'an unknown number of orders' : `${orders} order${orders === 1 ? '' : 's'}`
  return `deletes ${many}${faults === null || faults.length === 0 ? '' : ` and ends ${faults.join(', ')}`}`
}

function beyondMending({ absent, difference }: ExistingWorld): string | null {
  const reasons = [
    ...(difference === null ? [] : [`it was built otherwise (${difference})`]),
    ...(absent.length === 0 ? [] : [`Docker has no ${absent.join(', ')} of it`]),
  ]
  return reasons.length === 0 ? null : reasons.join(', and ')
}

function recreated(world: ExistingWorld): string {
  return `recreate it, which ${deletes(world)}: ${world.recreate}`
}
