// Fault specifications for runbooks and `chaos inject`. The implementations are in chaos/faults/, one file per kind.
import { z } from 'zod'
import { dnsFailureModes } from './steering/agent.ts'
import {
  anyOf,
  rolePatterns,
  serviceNamePattern,
  servicesInTarget,
  servicesPattern,
  targetPatterns as patterns,
} from './fault-target.ts'
import { unsupportedFaults } from './unsupported-faults.ts'
import { linkClasses, regionNameRule } from './sites.ts'
import { regionHosts } from '#services/shared/reference/hosts.ts'
import { maxFaultIdLength, nonEmptyText } from './names.ts'
import {
  bandwidthBps,
  delayMs,
  durationWithin,
  faultTimeText,
  memoryLimitText,
  fraction,
  skewText,
  flapPhaseMs,
} from './values.ts'

/** A flapping link's time in one state. */
const flapPhase = durationWithin(flapPhaseMs)
/** Enough to list every service of every site. The limit matters because links grow quadratically with sites. */
const maxTargetLength = 1500

const regionTarget = z
  .string()
  .regex(
    anyOf(patterns.region, rolePatterns.region),
    `expected "region of primary", "region of a standby", "random region" or "region X" where X is ${regionNameRule}`,
  )
  .meta({ description: 'A region, such as `region a`, `region of primary`, `region of a standby` or `random region`.' })

const provisionerTarget = z
  .literal('provisioner', { error: 'expected "provisioner"' })
  .meta({ description: 'Always `provisioner`.' })

const tableTarget = z
  .literal('table orders', { error: 'expected "table orders"' })
  .meta({ description: 'Always `table orders`.' })

/** Schema for a list of services, such as `controller.a`, `controller.*` or `controller.*, etcd.*`. Null allows any. */
function servicesTarget(services: readonly string[] | null, example: string): z.ZodString {
  const expected = `expected services such as ${example}${services === null ? '' : ` (allowed: ${services.join(', ')})`}`
  return (
    z
      .string()
      .max(maxTargetLength, `expected a target of at most ${maxTargetLength} characters`)
      // Failures of a load client would be measured as failures of the service.
      .refine((text) => servicesInTarget(text).every(({ service }) => service !== 'client'), {
        error: `${expected}; client takes the measurements, so target its links (partition, link-degrade) instead`,
        abort: true,
      })
      .regex(anyOf(servicesPattern(services ?? ['a standby', serviceNamePattern])), expected)
      .meta({ description: `Comma-separated services, such as ${example.replaceAll('"', '`')}.` })
  )
}

function targetsSeveralEtcdMembers(target: string): boolean {
  const named = new Set(target.split(/, ?/).filter((name) => name.startsWith('etcd')))
  return ['etcd', 'etcd.*', 'etcd.others'].some((name) => named.has(name)) || named.size > 1
}

const anyServices = servicesTarget(null, '"primary", "a standby", "random", "controller.a" or "controller.*, etcd.*"')

const linkTarget = z
  .string()
  .max(maxTargetLength, `expected a target of at most ${maxTargetLength} characters`)
  .regex(
    anyOf(patterns['all-links'], patterns['one-way'], patterns['both-ways']),
    'expected "all", "a -> b,c" or "a <-> b"',
  )
  .meta({
    description:
      'The links: `all`, `a -> b,c` (one direction) or `a <-> b` (both directions). A site can be a role, as in `primary -> others`.',
  })

const cutTarget = z
  .string()
  .max(maxTargetLength, `expected a target of at most ${maxTargetLength} characters`)
  .regex(
    anyOf(patterns.region, rolePatterns.region, patterns['one-way'], patterns.groups, patterns.bridge),
    'expected "region a" (from all others), "a -> b,c" (one way), "a,na|b,c" (groups) or "bridge b" (the others reach only b)',
  )
  .meta({
    description:
      'The links to cut, such as `region a` (isolates a), `a -> b,c` (one direction), `a,na|b,c` (between groups) or `bridge b` (the other regions reach only b). Roles work too, as in `region of primary` or `primary|others`.',
  })

const bitsPerSecond = z
  .string({ error: 'expected a bandwidth such as 500kbit or 10Mbit' })
  .regex(/^\d+(\.\d+)?(k|M|G)?bit$/, 'expected a bandwidth such as 500kbit or 10Mbit')
  .transform((text) => {
    const factor = { k: 1e3, M: 1e6, G: 1e9 }[/[kMG]/.exec(text)?.[0] ?? ''] ?? 1
    return Number.parseFloat(text) * factor
  })
  .pipe(bandwidthBps)

/**
 * Postgres sends up to 128 KiB of WAL in one message, which must arrive, with retransmissions, before the walreceiver
 * times out (5 s). At a lower bandwidth the connection keeps breaking and replication makes no progress.
 */
const minReplicationBps = 384e3
const minReplicationMessage =
  'expected at least 384kbit (replication stops at a lower bandwidth; use a partition for that)'

const commonFields = {
  id: z
    .string()
    .regex(/^[a-z][a-z0-9-]*$/, 'expected a name of lower-case letters, digits and dashes')
    .max(maxFaultIdLength, `expected a name of at most ${maxFaultIdLength} characters`)
    .meta({ description: 'A unique name for the fault, used by `heal` steps.' }),
  for: faultTimeText.optional().meta({
    description:
      'How long the fault lasts, even if the drill crashes. By default it lasts until the drill heals it, or up to a minute after a crash.',
  }),
  'wait-out': z.boolean().optional().meta({
    description: 'No failover is expected, so an outage that lasts until this fault ends can still meet the RTO.',
  }),
  background: z
    .boolean()
    .default(false)
    .meta({ description: 'Treat the fault as a background condition: RTO is not measured from it.' }),
}

export const faultKinds = [
  'power-loss',
  'partition',
  'link-degrade',
  'replication-lag',
  'region-freeze',
  'container-pause',
  'container-kill',
  'process-crash',
  'postgres-crash',
  'cpu-starvation',
  'memory-limit',
  'disk-full',
  'disk-loss',
  'clock-skew',
  'dns-fail',
  'health-check-blind',
  'redis-empty',
  'redis-hang',
  'kafka-loss',
  'etcd-loss',
  'fence-break',
  'provisioner-down',
  'no-capacity',
  'bad-delete',
  'bad-deploy',
  'bad-backup',
  'backups-deleted',
] as const
export type FaultKind = (typeof faultKinds)[number]

export function describeUnknownFaultKind(found: unknown): string {
  const reason =
    typeof found === 'string' && Object.hasOwn(unsupportedFaults, found) ? unsupportedFaults[found] : undefined
  return reason === undefined
    ? 'expected a fault kind listed by "./firedrill list faults"'
    : `expected a supported fault kind (${String(found)} is not supported: ${reason})`
}

export const faultSpec = z.discriminatedUnion(
  'kind',
  [
    z.strictObject({
      ...commonFields,
      kind: z.literal('power-loss'),
      target: regionTarget,
      permanent: z.boolean().optional().meta({ description: 'Keep the region down until the final reads are done.' }),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('partition'),
      target: cutTarget,
      clients: z.enum(['cut', 'stay']).optional().meta({
        description:
          'Whether client areas also lose access to the region (`cut`, the default) or stay connected (`stay`). Applies only to a `region X` target.',
      }),
      class: z.enum(linkClasses).optional().meta({ description: 'Affect only this class of traffic.' }),
      flap: z
        .strictObject({
          down: flapPhase.meta({ description: 'How long the links are down in each cycle.' }),
          up: flapPhase.meta({ description: 'How long the links are up in each cycle.' }),
        })
        .optional()
        .meta({ description: 'Take the links down and up repeatedly, starting with down.' }),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('link-degrade'),
      target: linkTarget,
      class: z.enum(linkClasses).optional().meta({ description: 'Affect only this class of traffic.' }),
      delay: durationWithin(delayMs)
        .optional()
        .meta({ description: 'One-way delay, which replaces the normal delay of the link.' }),
      jitter: fraction.optional().meta({ description: 'Random variation as a fraction of the delay, from 0 to 1.' }),
      loss: fraction.optional().meta({ description: 'Fraction of packets to drop, from 0 to 1.' }),
      reorder: fraction.optional().meta({ description: 'Fraction of packets to deliver out of order, from 0 to 1.' }),
      bandwidth: bitsPerSecond.optional().meta({ description: 'Bandwidth limit, such as `500kbit` or `10Mbit`.' }),
    }),
    /** WAL reaches the region's Postgres so slowly that it falls behind. */
    z.strictObject({
      ...commonFields,
      kind: z.literal('replication-lag'),
      target: regionTarget,
      bandwidth: bitsPerSecond
        .refine((bits) => bits >= minReplicationBps, minReplicationMessage)
        .prefault('512kbit')
        .meta({ description: 'Bandwidth available for WAL replication; at least `384kbit`.' }),
    }),
    z.strictObject({ ...commonFields, kind: z.literal('region-freeze'), target: regionTarget }),
    z.strictObject({ ...commonFields, kind: z.literal('container-pause'), target: anyServices }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('container-kill'),
      target: anyServices,
      signal: z
        .enum(['kill', 'stop'])
        .default('kill')
        .meta({ description: '`kill` terminates the container immediately; `stop` lets it shut down gracefully.' }),
    }),
    /** Sends SIGKILL to one process. The container keeps running unless that process was the only child of PID 1. */
    z.strictObject({
      ...commonFields,
      kind: z.literal('process-crash'),
      target: anyServices,
      process: nonEmptyText.max(100, 'expected a process name of at most 100 characters').meta({
        description: 'The process name or the start of its command line, such as `walreceiver`, `node` or `haproxy`.',
      }),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('postgres-crash'),
      target: regionTarget,
      optional: z.boolean().default(false).meta({
        description:
          'Skip the fault if Postgres is not running, and do not wait for it to restart. Useful in combination with other faults.',
      }),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('cpu-starvation'),
      target: anyServices,
      share: z
        .number()
        .min(0.01)
        .max(1)
        .default(0.05)
        .meta({ description: 'CPU limit of each container, as a fraction of one core.' }),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('memory-limit'),
      target: anyServices,
      limit: memoryLimitText
        .prefault('64MiB')
        .meta({ description: 'Memory limit of each container, such as `64MiB`.' }),
    }),
    /** Needs a topology with `disk: SIZE`. */
    z.strictObject({
      ...commonFields,
      kind: z.literal('disk-full'),
      target: servicesTarget(['postgres'], '"postgres.a"'),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('disk-loss'),
      target: servicesTarget(
        ['postgres', 'etcd', 'objects'],
        '"postgres.a", "postgres.*", "etcd.b" or "objects.a"',
      ).refine(
        (text) => !targetsSeveralEtcdMembers(text),
        'expected at most one etcd member (losing more disks could destroy committed epochs)',
      ),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('clock-skew'),
      target: servicesTarget(
        // In `objects`, this affects replication and the catalog, but not the S3 gateway, which is a static Go binary.
        Object.keys(regionHosts),
        '"controller.a" or "app.*"',
      ),
      by: skewText.meta({ description: 'Clock offset, such as `+90s` (ahead) or `-5m` (behind).' }),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('dns-fail'),
      target: servicesTarget(['dns'], '"dns.a" or "dns.*"'),
      mode: z.enum(dnsFailureModes).default('servfail').meta({
        description:
          '`servfail` returns errors, `silent` drops queries, `stale` keeps returning the old address, and `empty` returns no address (NODATA).',
      }),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('health-check-blind'),
      target: servicesTarget(['dns', 'glb', 'router'], '"dns.b", "glb.na" or "router.*"'),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('redis-empty'),
      target: servicesTarget(['redis'], '"redis.a"'),
    }),
    /** Redis accepts connections but never responds. */
    z.strictObject({
      ...commonFields,
      kind: z.literal('redis-hang'),
      target: servicesTarget(['redis'], '"redis.a" or "redis.*"'),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('kafka-loss'),
      target: servicesTarget(['kafka'], '"kafka.a"'),
      data: z
        .enum(['kept', 'lost'])
        .default('lost')
        .meta({ description: 'Whether the broker restarts with its data (`kept`) or with an empty disk (`lost`).' }),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('etcd-loss'),
      target: servicesTarget(['etcd'], '"etcd.b"'),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('fence-break'),
      target: z
        .literal('fence device', { error: 'expected "fence device"' })
        .meta({ description: 'Always `fence device`.' }),
      mode: z
        .enum(['refuse', 'silent'])
        .default('silent')
        .meta({ description: '`refuse` rejects fencing requests; `silent` never responds to them.' }),
    }),
    z.strictObject({ ...commonFields, kind: z.literal('provisioner-down'), target: provisionerTarget }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('no-capacity'),
      target: provisionerTarget,
      delay: faultTimeText
        .optional()
        .meta({ description: 'Delay scale-up requests by this long. By default they are rejected.' }),
    }),
    z.strictObject({ ...commonFields, kind: z.literal('bad-delete'), target: tableTarget }),
    z.strictObject({ ...commonFields, kind: z.literal('bad-deploy'), target: tableTarget }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('bad-backup'),
      target: servicesTarget(['objects'], '"objects.b" or "objects.*"'),
    }),
    z.strictObject({
      ...commonFields,
      kind: z.literal('backups-deleted'),
      target: servicesTarget(['objects'], '"objects.a"'),
    }),
  ],
  { error: (issue) => describeUnknownFaultKind((issue.input as { readonly kind?: unknown } | null | undefined)?.kind) },
)
export type FaultSpec = z.infer<typeof faultSpec>

const serviceList = anyOf(servicesPattern(['a standby', serviceNamePattern]))

/** Whether the target lists services, by name or by role. A service may have the same name as another kind's keyword. */
export function targetsServices({ kind, target }: { readonly kind: string; readonly target: string }): boolean {
  return !['link-degrade', 'provisioner-down', 'no-capacity'].includes(kind) && serviceList.test(target)
}

export function isPermanent(fault: FaultSpec): boolean {
  return fault.kind === 'power-loss' && fault.permanent === true
}
