// The reader of each derived store.
import { regionsWith } from '#services/shared/reference/hosts.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores } from '#services/shared/reference/stores.ts'
import type { DerivedReader, PrepareReader } from './derived-reader.ts'
import { prepareKafka } from './kafka-reads.ts'
import { prepareObjects } from './object-reads.ts'
import { prepareRedis } from './redis-reads.ts'
import type { EntityStores } from './entity.ts'

const prepare: Readonly<Record<DerivedStore, PrepareReader>> = {
  kafka: prepareKafka,
  redis: prepareRedis,
  objects: prepareObjects,
}

export type Readers = Readonly<Record<DerivedStore, () => DerivedReader>>

/** Records each store's baseline before a drill. @throws Error if a store does not respond */
export async function prepareReaders(view: EntityStores, primary: Region): Promise<Readers> {
  const prepared = derivedStores.map(
    async (store) => [store, await prepare[store](view, primary, regionsWith(view.topology, store))] as const,
  )
  return Object.fromEntries(await Promise.all(prepared)) as Readers
}
