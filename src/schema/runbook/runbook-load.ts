// The `load` block of a runbook.
import { z } from 'zod'
import { areasOf, standardLayout } from '../topology/layout.ts'
import { lineOfText } from '../names.ts'
import { areaName } from '../topology/sites.ts'
import {
  clientTimeoutMs,
  durationWithin,
  fraction,
  maxAreaRate,
  maxInFlightPerArea,
  maxTotalRate,
  minAreaRate,
} from '../values.ts'
import { workloadNames } from '../load/workload.ts'

export const areaList = z
  .array(areaName)
  .min(1, { error: 'expected at least one area', abort: true })
  .refine((from) => new Set(from).size === from.length, 'expected each area once')

export const totalRate = z
  .string({ error: 'expected a rate such as "100/s"' })
  .regex(/^\d+(\.\d+)?\/s$/, 'expected a rate such as "100/s"')
  .transform((text) => Number.parseFloat(text))
  .refine((rate) => rate > 0 && rate <= maxTotalRate, {
    error: `expected a rate above 0/s and at most ${maxTotalRate}/s`,
    abort: true,
  })

export const load = z
  .strictObject({
    rate: totalRate.meta({ description: 'Total operations per second across all client areas, such as `100/s`.' }),
    ramp: z
      .strictObject({
        from: totalRate.meta({ description: 'The total rate at the start of the load, such as `10/s`.' }),
        over: durationWithin(z.number().positive('expected more than 0s')).meta({
          description: 'The time until `rate` is reached.',
        }),
      })
      .optional()
      .meta({ description: 'Raises or lowers the load linearly to `rate`.' }),
    workload: z.enum(workloadNames).default('set').meta({
      description:
        'The client workload. `set` writes unique keys and reads acknowledged ones back. `queue` publishes messages and checks their delivery. In the others, all client areas update the same keys.',
    }),
    keys: z.number().int().min(1).max(1000).optional().meta({
      description: 'The number of shared keys in use at a time, 16 by default. Fewer keys cause more conflicts.',
    }),
    consistency: lineOfText.optional().meta({
      description: "The consistency level of every operation, such as `QUORUM`. By default, the stack's first level.",
    }),
    reads: fraction.default(0.5).meta({ description: 'Fraction of operations that are reads, from 0 to 1.' }),
    'probe-writes': z.boolean().optional().meta({
      description:
        'Whether the `set` workload sends extra writes around faults and during outages, which it does by default. Disable them for a service with a tight rate limit.',
    }),
    sample: z.number().int().min(20).max(100_000).optional().meta({
      description:
        'The number of operations over which the error rate is judged after recovery. For a success rate of 99 %, the default sample has 250 operations, and grows to as many as 790 if some of them fail. A default sample never exceeds 1,000 operations or 30 s of load.',
    }),
    from: areaList
      .default([...areasOf(standardLayout)])
      .meta({ description: 'The client areas that generate load. By default, all areas of the topology.' }),
    timeout: durationWithin(clientTimeoutMs)
      .prefault('3s')
      .meta({ description: 'Client timeout for each operation. A topology can change the default.' }),
  })
  .superRefine(({ rate, ramp, from: { length: areas }, timeout }, context) => {
    for (const [key, total] of Object.entries({ rate, ...(ramp && { 'ramp.from': ramp.from }) })) {
      const reject = (message: string): void => context.addIssue({ code: 'custom', path: key.split('.'), message })
      if (total / areas > maxAreaRate) reject(`expected at most ${maxAreaRate}/s per client area`)
      else if (total < Number((minAreaRate * areas).toPrecision(12)))
        reject(`expected at least ${minAreaRate}/s per client area to verify the steady state`)
      else if (((total / areas) * timeout) / 1000 > maxInFlightPerArea)
        reject(
          `expected at most ${maxInFlightPerArea} concurrent operations per client area (lower load.${key} or load.timeout)`,
        )
    }
  })

type Rates = Pick<z.infer<typeof load>, 'rate' | 'ramp'>

/** Scales the total rates down to `part` of the `whole` number of client areas. */
export function divideRates({ rate, ramp }: Rates, part: number, whole: number): Rates {
  return { rate: (rate * part) / whole, ...(ramp && { ramp: { ...ramp, from: (ramp.from * part) / whole } }) }
}

/** The mean number of operations in the first `ms` of a load. */
export function expectedOperations({ rate, ramp }: Rates, ms: number): number {
  const rampMs = Math.min(ms, ramp?.over ?? 0)
  return (rate * ms + (ramp ? (ramp.from - rate) * rampMs * (1 - rampMs / (2 * ramp.over)) : 0)) / 1000
}
