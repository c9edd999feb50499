// What a workload's writes make, and where each store keeps it. The readers of the stores know nothing else of a workload.
import type { z } from 'zod'
import type { Target } from '#world/running-world.ts'
import { withoutDormant } from '#world/view/sizes.ts'
import type { Row, StoresOf } from './region-postgres.ts'

/** One of them, with flat values. `epoch` is the one under which it was written. */
export type Written = Row & { readonly epoch: number }

export interface Entity {
  /** What one is called in a sentence. */
  readonly noun: string
  /** In Postgres, with a column `id` of type uuid: the id that an ack names. */
  readonly table: string
  /** The column of the outbox that has this id. */
  readonly outboxColumn: string
  /** A select list whose row, as JSON, has `shape`. Comparing is fastest with the fields in the sequence of the projection. */
  readonly columns: string
  readonly shape: z.ZodType<Written>
  /** Of its events; the key of a record is the id. */
  readonly topic: string
  /** Its projection is JSON in `field` of the hash whose key is `prefix` and the id. */
  readonly projection: { readonly prefix: string; readonly field: string }
}

/** The stores of a world, and what is looked for in them. */
export interface EntityStores extends StoresOf {
  readonly entity: Entity
}

/** @param dormant stores that are stopped on purpose: they are not read */
export function holding(
  { dataSet, gateway, secrets, topology }: StoresOf,
  entity: Entity,
  dormant: readonly Target[] = [],
): EntityStores {
  return { dataSet, gateway, secrets, topology: withoutDormant(topology, dormant), entity }
}
