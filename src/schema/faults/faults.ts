// The parts from which each fault kind builds its schema. chaos/library.ts has the kinds.
import { z } from 'zod'
import { type LinkClass, linkClasses, regionNameRule } from '../topology/sites.ts'
import { maxFaultIdLength } from '../names.ts'
import { bandwidthBps, durationWithin, faultTimeText, flapPhaseMs } from '../values.ts'
import {
  allRegions,
  anyOf,
  rolePatterns,
  serviceNamePattern,
  servicesInTarget,
  servicesPattern,
  targetPatterns as patterns,
} from './fault-target.ts'

/** A flapping link's time in one state. */
const flapPhase = durationWithin(flapPhaseMs)
/**
 * The maximum length of a target string, which is enough to list every service of every site. A limit is needed because
 * the number of links grows with the square of the number of sites.
 */
export const maxTargetLength = 1500

const expectedRegion = `expected "region of primary", "region of a standby", "random region" or "region X" where X is ${regionNameRule}`

export const regionTarget = z
  .string()
  .regex(anyOf(patterns.region, rolePatterns.region), expectedRegion)
  .meta({ description: 'A region, such as `region a`, `region of primary`, `region of a standby` or `random region`.' })

export const regionsTarget = z
  .string()
  .regex(anyOf(patterns.region, rolePatterns.region, allRegions), `${expectedRegion}, or "${allRegions}"`)
  .meta({ description: `${regionTarget.description} \`${allRegions}\` selects all at once.` })

/** Schema for a list of services, such as `controller.a`, `controller.*` or `controller.*, etcd.*`. Null allows any. */
export function servicesTarget(services: readonly string[] | null, example: string): z.ZodString {
  const allowed = services === null ? '' : ` (allowed: ${services.join(', ')})`
  const expected = `expected services such as ${example}${allowed}`
  return (
    z
      .string()
      .max(maxTargetLength, `expected a target of at most ${maxTargetLength} characters`)
      // A load client cannot be a target, because its failures would be measured as failures of the service.
      .refine((text) => servicesInTarget(text).every(({ service }) => service !== 'client'), {
        error: `${expected}; client takes the measurements, so target its links (partition, link-degrade) instead`,
        abort: true,
      })
      .regex(anyOf(servicesPattern(services ?? ['a standby', serviceNamePattern])), expected)
      .meta({ description: `Comma-separated services, such as ${example.replaceAll('"', '`')}${allowed}.` })
  )
}

export const anyServices = servicesTarget(
  null,
  '"primary", "a standby", "random", "controller.a" or "controller.*, etcd.*"',
)

export const bitsPerSecond = z
  .string({ error: 'expected a bandwidth such as 500kbit or 10Mbit' })
  .regex(/^\d+(\.\d+)?(k|M|G)?bit$/, 'expected a bandwidth such as 500kbit or 10Mbit')
  .transform((text) => {
    const factor = { k: 1e3, M: 1e6, G: 1e9 }[/[kMG]/.exec(text)?.[0] ?? ''] ?? 1
    return Number.parseFloat(text) * factor
  })
  .pipe(bandwidthBps)

export const commonFaultFields = {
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
    description:
      'No failover is expected, so an outage that lasts until this fault ends can still meet the RTO. If the fault takes every region down, the RTO counts from its end.',
  }),
  background: z
    .boolean()
    .default(false)
    .meta({ description: 'Treat the fault as a background condition: RTO is not measured from it.' }),
}

export const permanentOption = z
  .boolean()
  .optional()
  .meta({ description: 'Keep the region down until the final reads are done.' })
export const backlogOption = z.boolean().optional().meta({
  description:
    'If the workload has an `effect`, pause the workers for 2 s first, so that jobs are queued and running when the fault begins.',
})
export const classOption = z.enum(linkClasses).optional().meta({ description: 'Affect only this class of traffic.' })
export const portOption = z.int().min(1).max(65_535).optional().meta({
  description: 'Affect only the traffic to and from this TCP or UDP port. Only for compose stacks.',
})
export const flapOption = z
  .strictObject({
    down: flapPhase.meta({ description: 'How long the links are down in each cycle, such as `2s`.' }),
    up: flapPhase.meta({ description: 'How long the links are up in each cycle, such as `2s`.' }),
  })
  .optional()
  .meta({ description: 'Take the links down and up repeatedly, starting with down.' })

/** A fault of any kind, with the options that measurement depends on. Its other options are kept, but not checked. */
export const anyFault = z.looseObject({
  ...commonFaultFields,
  kind: z.string(),
  target: z.string(),
  permanent: permanentOption,
  class: classOption,
  flap: flapOption,
})
export type FaultSpec = z.infer<typeof anyFault>

/** A fault's target and options in runbook syntax. */
export interface FaultSettings {
  readonly target: string
  readonly class?: LinkClass | undefined
  readonly [option: string]: unknown
}

/** Returns a name such as `power-loss of region a`. A `command` fault has no target that could identify it. */
export function faultName({ id, kind, target }: Readonly<Record<'id' | 'kind' | 'target', string>>): string {
  return kind === 'command' ? `command ${id}` : `${kind} of ${target}`
}

export function isPermanent(fault: FaultSpec): boolean {
  return fault.permanent === true
}
