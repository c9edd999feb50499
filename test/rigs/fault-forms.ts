// Fault variants for the tests in test/long/e2e, which inject each one into a world.
import type { FaultExample } from '#test/fixtures/fault-examples.ts'

/** Network faults, each with a pattern that its proof must match. */
export const networkFaultVariants: readonly (readonly [FaultExample, RegExp])[] = [
  [{ kind: 'partition', options: { target: 'region c' } }, /dropped on c -> a, c -> b, c -> na, .*, ap -> c$/],
  [
    { kind: 'partition', options: { target: 'region c', clients: 'stay' } },
    /on c -> a, c -> b, a -> c, b -> c, \d+ delivered on c -> na/,
  ],
  [{ kind: 'partition', options: { target: 'region c', class: 'replication' } }, /dropped on c -> a/],
  [{ kind: 'partition', options: { target: 'na -> c' } }, /dropped on na -> c, \d+ delivered on c -> na$/],
  [{ kind: 'partition', options: { target: 'a -> c', class: 'kafka' } }, /dropped on a -> c, \d+ delivered on c -> a$/],
  [
    { kind: 'partition', options: { target: 'c,ap|eu' } },
    /on c -> eu, ap -> eu, eu -> c, eu -> ap, \d+ delivered on c -> ap, ap -> c$/,
  ],
  [
    { kind: 'partition', options: { target: 'bridge b' } },
    /on a -> c, c -> a, \d+ delivered on b -> a, b -> c, a -> b, c -> b$/,
  ],
  [
    { kind: 'partition', options: { target: 'b -> c', flap: { down: '500ms', up: '500ms' } } },
    /which deliver packets while they are up$/,
  ],
  [{ kind: 'link-degrade', options: { target: 'b <-> c', delay: '200ms' } }, /handshakes over b -> c took 4\d\d/],
  [
    { kind: 'link-degrade', options: { target: 'b -> c', delay: '300ms', class: 'replication' } },
    /handshakes over b -> c took 3\d\d/,
  ],
  [
    { kind: 'link-degrade', options: { target: 'na <-> eu', delay: '100ms', jitter: 0.5 } },
    /handshakes over na -> eu took \d+ to \d+ ms/,
  ],
  [
    { kind: 'link-degrade', options: { target: 'na -> eu', delay: '20s' } },
    /does not complete within 2 s: it takes 20050 ms/,
  ],
  [
    { kind: 'link-degrade', options: { target: 'b <-> c', loss: 0.1 } },
    /packets on b -> c were dropped, .* on c -> b were dropped/,
  ],
  [{ kind: 'link-degrade', options: { target: 'all', loss: 0.01, jitter: 0.1 } }, /packets on a -> b/],
  [{ kind: 'link-degrade', options: { target: 'b -> c', reorder: 0.2, class: 'kafka' } }, /(were|was) reordered/],
  [
    { kind: 'link-degrade', options: { target: 'a -> na', bandwidth: '500kbit' } },
    /bytes in \d+ ms over a -> na of a burst/,
  ],
  [{ kind: 'link-degrade', options: { target: 'b -> c', bandwidth: '10Mbit', class: 'app' } }, /overflowed its queue/],
  [{ kind: 'fence-break', options: { target: 'fence device', mode: 'refuse' } }, /the fence device returns 503/],
  [{ kind: 'fence-break', options: { target: 'fence device' } }, /the fence device is silent/],
  [{ kind: 'health-check-blind', options: { target: 'glb.ap' } }, /glb\.ap reports that its health checks are blind/],
]

export const storeFaultVariants: readonly FaultExample[] = [
  { kind: 'container-kill', options: { target: 'etcd.*' } },
  { kind: 'container-kill', options: { target: 'kafka.a' } },
  { kind: 'disk-loss', options: { target: 'kafka.a' } },
  // One of the brokers that refill this one was itself refilled in the previous case.
  { kind: 'disk-loss', options: { target: 'kafka.b' } },
  { kind: 'disk-error', options: { target: 'kafka.a, redis.a, etcd.a' } },
  { kind: 'disk-loss', options: { target: 'postgres.b, etcd.b' } },
]

/** Returns a test title such as `partition {"target":"region c"}`. */
export function faultVariantName({ kind, options }: FaultExample): string {
  return `${kind} ${JSON.stringify(options)}`
}
