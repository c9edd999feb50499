// The stores that contain client data. Postgres is the source of truth, and the others are derived stores.
// Probes, health checks, measurements and reports iterate over this table. To add a store, add an entry here and
// implement its final reads in shipped-stacks/reference/final-reads/.
import { ports } from '#schema/topology/sites.ts'
import { servicePorts } from '../ports.ts'
import type { RegionHost } from './host-numbers.ts'

interface Store {
  /** Display name. */
  readonly label: string
  /** A plural noun for the items that are compared between regions after a drill. */
  readonly compared: string
  /** The containers that exist only in regions with this store. */
  readonly hosts: readonly RegionHost[]
}

interface Derived extends Store {
  /** The kind of item that the store has for each order. */
  readonly holds: 'event' | 'projection' | 'attachment'
  /** A TCP readiness probe: the request, and the expected prefix of the response. One character is one byte. */
  readonly probe: { readonly port: number; readonly request: string; readonly ready: string }
}

const derived = {
  kafka: {
    label: 'Kafka',
    compared: 'events since the drill began',
    hosts: ['kafka', 'bridge'],
    holds: 'event',
    // ApiVersions (kafka.apache.org/protocol): size 10, API key 18, version 0, correlation id 1, no client id. Any answer will do.
    probe: {
      port: servicePorts.kafka,
      request: String.fromCodePoint(0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff),
      ready: '',
    },
  },
  redis: {
    label: 'Redis',
    compared: 'projections',
    hosts: ['redis'],
    holds: 'projection',
    // Redis returns an error instead while it is loading its data.
    probe: { port: servicePorts.redis, request: 'PING\r\n', ready: '+PONG' },
  },
  objects: {
    label: 'Objects',
    compared: 'attachments of the drill',
    // The container is also needed for backups, so `hostsOf` handles it separately.
    hosts: [],
    holds: 'attachment',
    // The control listener opens once S3 answers. Any answer will do.
    probe: { port: ports.control, request: 'GET / HTTP/1.1\r\nhost: objects\r\n\r\n', ready: 'HTTP/' },
  },
} as const satisfies Record<string, Derived>

const postgres: Store = {
  label: 'Postgres',
  compared: 'rows',
  hosts: ['postgres', 'app', 'gate'],
}

export const stores = { postgres, ...derived } as const

export type StoreName = keyof typeof stores
export type DerivedStore = keyof typeof derived

export const derivedStores = Object.keys(derived) as readonly DerivedStore[]
export const storeNames = ['postgres', ...derivedStores] as const

export const eventFedStores = derivedStores.filter((store) => stores[store].holds !== 'attachment')
/** The stores that keep raw events rather than a projection. */
export const eventStores = derivedStores.filter((store) => stores[store].holds === 'event')

export const storeLabels = mapStores(storeNames, (store) => stores[store].label)

/** Builds a record with one value per store. */
export function mapStores<Name extends StoreName, Value>(
  names: readonly Name[],
  valueFor: (store: Name) => Value,
): Record<Name, Value> {
  return Object.fromEntries(names.map((name) => [name, valueFor(name)])) as Record<Name, Value>
}
