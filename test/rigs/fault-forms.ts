// Faults in all their forms, for the tests in test/long/e2e/active-passive that try each of them in a world.
import type { FaultExample } from '#chaos/fault-examples.ts'

/** Faults of the network, and what the proof of each must tell. */
export const networkForms: readonly (readonly [FaultExample, RegExp])[] = [
  [{ kind: 'partition', words: { target: 'region c' } }, /dropped since on c -> a, c -> b, c -> na, .*, ap -> c$/],
  [
    { kind: 'partition', words: { target: 'region c', clients: 'stay' } },
    /on c -> a, c -> b, a -> c, b -> c, \d+ delivered on c -> na/,
  ],
  [{ kind: 'partition', words: { target: 'region c', class: 'postgres' } }, /dropped since on c -> a/],
  [{ kind: 'partition', words: { target: 'na -> c' } }, /dropped since on na -> c, \d+ delivered on c -> na$/],
  [
    { kind: 'partition', words: { target: 'a -> c', class: 'kafka' } },
    /dropped since on a -> c, \d+ delivered on c -> a$/,
  ],
  [
    { kind: 'partition', words: { target: 'c,ap|eu' } },
    /on c -> eu, ap -> eu, eu -> c, eu -> ap, \d+ delivered on c -> ap, ap -> c$/,
  ],
  [
    { kind: 'partition', words: { target: 'bridge b' } },
    /on a -> c, c -> a, \d+ delivered on b -> a, b -> c, a -> b, c -> b$/,
  ],
  [
    { kind: 'partition', words: { target: 'b -> c', flap: { down: '500ms', up: '500ms' } } },
    /which deliver in their up turns$/,
  ],
  [{ kind: 'link-degrade', words: { target: 'b <-> c', delay: '200ms' } }, /handshakes over b -> c took 4\d\d/],
  [
    { kind: 'link-degrade', words: { target: 'b -> c', delay: '300ms', class: 'postgres' } },
    /handshakes over b -> c took 3\d\d/,
  ],
  [
    { kind: 'link-degrade', words: { target: 'na <-> eu', delay: '100ms', jitter: 0.5 } },
    /handshakes over na -> eu took \d+ to \d+ ms/,
  ],
  [{ kind: 'link-degrade', words: { target: 'na -> eu', delay: '20s' } }, /not through within 2 s: it takes 20050 ms/],
  [
    { kind: 'link-degrade', words: { target: 'b <-> c', loss: 0.1 } },
    /packets on b -> c were dropped, .* on c -> b were dropped/,
  ],
  [{ kind: 'link-degrade', words: { target: 'all', loss: 0.01, jitter: 0.1 } }, /packets on a -> b/],
  [{ kind: 'link-degrade', words: { target: 'b -> c', reorder: 0.2, class: 'kafka' } }, /let through ahead of others/],
  [
    { kind: 'link-degrade', words: { target: 'a -> na', bandwidth: '500kbit' } },
    /bytes in \d+ ms over a -> na of a burst/,
  ],
  [{ kind: 'link-degrade', words: { target: 'b -> c', bandwidth: '10Mbit', class: 'app' } }, /overflowed its queue/],
  [
    { kind: 'replication-lag', words: { target: 'region b' } },
    /region b streams from a and is \d+ bytes of WAL behind/,
  ],
  [{ kind: 'fence-break', words: { target: 'fence device', mode: 'refuse' } }, /the fence device answers 503/],
  [{ kind: 'fence-break', words: { target: 'fence device' } }, /the fence device is silent/],
  [{ kind: 'dns-fail', words: { target: 'dns.a' } }, /^dns\.a answers SERVFAIL; resolver\.na answers /],
  [
    { kind: 'dns-fail', words: { target: 'dns.*', mode: 'silent' } },
    /dns\.c answers nothing; resolver\.na answers (nothing|SERVFAIL)/,
  ],
  [{ kind: 'dns-fail', words: { target: 'dns.a, dns.b', mode: 'stale' } }, /dns\.b answers NOERROR with/],
]

export const storeForms: readonly FaultExample[] = [
  { kind: 'etcd-loss', words: { target: 'etcd.*' } },
  { kind: 'kafka-loss', words: { target: 'kafka.a', data: 'kept' } },
  { kind: 'kafka-loss', words: { target: 'kafka.a', data: 'lost' } },
  // From Kafkas one of which was itself filled by the others.
  { kind: 'kafka-loss', words: { target: 'kafka.b', data: 'lost' } },
  { kind: 'disk-loss', words: { target: 'postgres.b, etcd.b' } },
]

/** `partition {"target":"region c"}`: the name of its test. */
export function nameOfForm({ kind, words }: FaultExample): string {
  return `${kind} ${JSON.stringify(words)}`
}
