// Describes the entity that a workload writes and its location in each store, so that readers are workload-independent.
import type { z } from 'zod'
import type { Target } from '#protocol/service.ts'
import type { DataSetView } from '../control/data-set-view.ts'
import { withoutDormant } from '../control/sizes.ts'
import type { Row } from './region-postgres.ts'

/** An entity as a flat row, with the epoch in which it was written. */
export type EntityRow = Row & { readonly epoch: number }

export interface Entity {
  /** The entity's name in messages, such as `order`. */
  readonly noun: string
  /** Postgres table. Its uuid column `id` holds the ID that is returned to the client. */
  readonly table: string
  /** The outbox column that references the entity's ID. */
  readonly outboxColumn: string
  /** SQL select list that produces `shape`. Comparison is fastest if the field order matches the projection. */
  readonly columns: string
  readonly shape: z.ZodType<EntityRow>
  /** Kafka topic of the entity's events, keyed by entity ID. */
  readonly topic: string
  /** Redis location: JSON in `field` of the hash with key `prefix` + ID. */
  readonly projection: { readonly prefix: string; readonly field: string }
}

/** Access to a world's stores, and the entity to read from them. */
export interface EntityStores extends DataSetView {
  readonly entity: Entity
}

/** @param dormant intentionally stopped stores, which are skipped */
export function storesForEntity(view: DataSetView, entity: Entity, dormant: readonly Target[] = []): EntityStores {
  return { ...view, topology: withoutDormant(view.topology, dormant), entity }
}
