// Examples of each fault kind that a world survives. Used by integration tests, the watchdog benchmark and editor completion.
import { faultKinds, type FaultKind } from './faults.ts'

type FaultOptions = Readonly<Record<string, unknown>>

/** Options in runbook syntax for every fault kind. The simplest form comes first. */
export const faultExamples: { readonly [Kind in FaultKind]: readonly [FaultOptions, ...FaultOptions[]] } = {
  'power-loss': [{ target: 'region b' }],
  partition: [{ target: 'region b' }],
  'link-degrade': [{ target: 'a <-> b', delay: '300ms', loss: 0.05 }],
  'replication-lag': [{ target: 'region b' }],
  'region-freeze': [{ target: 'region b' }],
  'container-pause': [{ target: 'app.b, redis.b' }, { target: 'glb.ap' }],
  'container-kill': [{ target: 'app.b, bridge.b' }, { target: 'controller.b, postgres.b', signal: 'stop' }],
  'process-crash': [
    { target: 'postgres.b', process: 'walreceiver' },
    { target: 'app.b', process: 'node' },
    { target: 'glb.ap', process: 'haproxy' },
  ],
  'postgres-crash': [{ target: 'region b' }],
  'cpu-starvation': [{ target: 'app.b' }, { target: 'postgres.b', share: 0.02 }],
  'memory-limit': [
    { target: 'app.b', limit: '200MiB' },
    { target: 'kafka.b', limit: '64MiB' },
  ],
  'disk-full': [{ target: 'postgres.b' }],
  'disk-loss': [{ target: 'postgres.b' }, { target: 'etcd.c' }],
  'clock-skew': [
    { target: 'controller.b', by: '+90s' },
    { target: 'app.*', by: '-5m' },
    { target: 'postgres.b', by: '+5m' },
  ],
  'dns-fail': [{ target: 'dns.b' }],
  'health-check-blind': [{ target: 'glb.ap' }],
  'redis-empty': [{ target: 'redis.b' }],
  'redis-hang': [{ target: 'redis.b' }],
  'kafka-loss': [{ target: 'kafka.b' }],
  'etcd-loss': [{ target: 'etcd.b' }],
  'fence-break': [{ target: 'fence device' }],
  'provisioner-down': [{ target: 'provisioner' }],
  'no-capacity': [{ target: 'provisioner' }, { target: 'provisioner', delay: '20s' }],
  'bad-delete': [{ target: 'table orders' }],
  'bad-deploy': [{ target: 'table orders' }],
  'bad-backup': [{ target: 'objects.b' }],
  'backups-deleted': [{ target: 'objects.a' }],
}

export interface FaultExample {
  readonly kind: FaultKind
  readonly options: FaultOptions
}

export function allFaultExamples(): readonly FaultExample[] {
  return faultKinds.flatMap((kind) => faultExamples[kind].map((options) => ({ kind, options })))
}
