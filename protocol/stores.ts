// The stores that hold what clients wrote. Postgres acknowledges it; the others are derived: filled from its outbox, in every region.
// Probes, health, measuring and reports go over this table. A store more is an entry more here, and its final reads (measure/final-reads/).
import type { RegionHost } from './sites.ts'

interface Store {
  /** What people call it. */
  readonly label: string
  /** What is compared between regions after a drill, in the plural. */
  readonly compared: string
  /** What no write can do without it; null: a topology may leave it out of any region. */
  readonly neededFor: string | null
  /** The containers of a region that are there only where it is. */
  readonly hosts: readonly RegionHost[]
}

interface Derived extends Store {
  /** What it has of each order: the event itself, or what comes of applying it. */
  readonly holds: 'event' | 'projection'
  /** What is sent to its port, and how the answer begins if it is ready. One character is one byte. */
  readonly probe: { readonly question: string; readonly ready: string }
}

const derived = {
  kafka: {
    label: 'Kafka',
    compared: 'events since the drill began',
    neededFor: 'the events of its writes',
    hosts: ['kafka', 'bridge'],
    holds: 'event',
    // ApiVersions (kafka.apache.org/protocol): size 10, API key 18, version 0, correlation id 1, no client id. Any answer will do.
    probe: { question: String.fromCodePoint(0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff), ready: '' },
  },
  redis: {
    label: 'Redis',
    compared: 'projections',
    neededFor: null,
    hosts: ['redis'],
    holds: 'projection',
    // One that still loads its data answers otherwise.
    probe: { question: 'PING\r\n', ready: '+PONG' },
  },
} as const satisfies Record<string, Derived>

const postgres: Store = {
  label: 'Postgres',
  compared: 'rows',
  neededFor: 'its writes',
  hosts: ['postgres', 'app', 'gate'],
}

export const stores = { postgres, ...derived } as const

export type StoreName = keyof typeof stores
export type DerivedStore = keyof typeof derived

export const derivedStores = Object.keys(derived) as readonly DerivedStore[]
export const storeNames = ['postgres', ...derivedStores] as const

/** Those that keep the events themselves. The others apply them. */
export const eventStores = derivedStores.filter((store) => stores[store].holds === 'event')

export const storeLabels = ofStores(storeNames, (store) => stores[store].label)

/** A table that has a value for each of these stores. */
export function ofStores<Name extends StoreName, Value>(
  names: readonly Name[],
  valueFor: (store: Name) => Value,
): Record<Name, Value> {
  return Object.fromEntries(names.map((name) => [name, valueFor(name)])) as Record<Name, Value>
}
