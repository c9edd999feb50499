// The stores that hold what clients wrote. Postgres acknowledges it; the others are derived: filled from its outbox, or beside it, in every region.
// Probes, health, measuring and reports go over this table. A store more is an entry more here, and its final reads (measure/final-reads/).
import { ports, type RegionHost } from './sites.ts'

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
  /** What it has of each order: the event itself, what comes of applying it, or a file. */
  readonly holds: 'event' | 'projection' | 'attachment'
  /** What is sent to which port, and how the answer begins if it is ready. One character is one byte. */
  readonly probe: { readonly port: number; readonly question: string; readonly ready: string }
}

const derived = {
  kafka: {
    label: 'Kafka',
    compared: 'events since the drill began',
    neededFor: 'the events of its writes',
    hosts: ['kafka', 'bridge'],
    holds: 'event',
    // ApiVersions (kafka.apache.org/protocol): size 10, API key 18, version 0, correlation id 1, no client id. Any answer will do.
    probe: {
      port: ports.kafka,
      question: String.fromCodePoint(0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff),
      ready: '',
    },
  },
  redis: {
    label: 'Redis',
    compared: 'projections',
    neededFor: null,
    hosts: ['redis'],
    holds: 'projection',
    // One that still loads its data answers otherwise.
    probe: { port: ports.redis, question: 'PING\r\n', ready: '+PONG' },
  },
  objects: {
    label: 'Objects',
    compared: 'attachments of the drill',
    neededFor: 'its attachments',
    // Its container is there for backups too (`hostsOf`).
    hosts: [],
    holds: 'attachment',
    // The control listener opens once S3 answers. Any answer will do.
    probe: { port: ports.control, question: 'GET / HTTP/1.1\r\nhost: objects\r\n\r\n', ready: 'HTTP/' },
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

export const fedByEvents = derivedStores.filter((store) => stores[store].holds !== 'attachment')
/** Those of them that keep the events themselves. The others apply them. */
export const eventStores = derivedStores.filter((store) => stores[store].holds === 'event')

export const storeLabels = ofStores(storeNames, (store) => stores[store].label)

/** A table that has a value for each of these stores. */
export function ofStores<Name extends StoreName, Value>(
  names: readonly Name[],
  valueFor: (store: Name) => Value,
): Record<Name, Value> {
  return Object.fromEntries(names.map((name) => [name, valueFor(name)])) as Record<Name, Value>
}
