// The `load` block of a runbook.
import { z } from 'zod'
import { areasOf, standardLayout } from './layout.ts'
import { lineOfText } from './names.ts'
import { areaName } from './sites.ts'
import {
  clientTimeoutMs,
  durationWithin,
  fraction,
  maxAreaRate,
  maxInFlightPerArea,
  maxTotalRate,
  minAreaRate,
} from './values.ts'
import { workloadNames } from './workload.ts'

export const areaList = z
  .array(areaName)
  .min(1, { error: 'expected at least one area', abort: true })
  .refine((from) => new Set(from).size === from.length, 'expected each area once')

/** Operations per second of each area. */
const rateOfArea = ({ rate, from }: { readonly rate: number; readonly from: readonly string[] }): number =>
  rate / from.length

export const load = z
  .strictObject({
    rate: z
      .string({ error: 'expected a rate such as "100/s"' })
      .regex(/^\d+(\.\d+)?\/s$/, 'expected a rate such as "100/s"')
      .transform((text) => Number.parseFloat(text))
      .refine((rate) => rate > 0 && rate <= maxTotalRate, {
        error: `expected a rate above 0/s and at most ${maxTotalRate}/s`,
        abort: true,
      })
      .meta({ description: 'Total operations per second across all client areas, such as `100/s`.' }),
    workload: z.enum(workloadNames).default('set').meta({
      description:
        'The client workload. `set` writes unique keys and reads acknowledged ones back. In the others, all client areas update the same keys.',
    }),
    keys: z.number().int().min(1).max(1000).optional().meta({
      description: 'The number of shared keys in use at a time, 16 by default. Fewer keys cause more conflicts.',
    }),
    consistency: lineOfText.optional().meta({
      description: "The consistency level of every operation, such as `QUORUM`. By default, the stack's first level.",
    }),
    reads: fraction.default(0.5).meta({ description: 'Fraction of operations that are reads, from 0 to 1.' }),
    from: areaList
      .default([...areasOf(standardLayout)])
      .meta({ description: 'The client areas that generate load. By default, all areas of the topology.' }),
    timeout: durationWithin(clientTimeoutMs)
      .prefault('3s')
      .meta({ description: 'Client timeout for each operation. A topology can change the default.' }),
  })
  .refine((load) => rateOfArea(load) <= maxAreaRate, {
    path: ['rate'],
    error: `expected at most ${maxAreaRate}/s per client area`,
    abort: true,
  })
  .refine((load) => load.rate >= Number((minAreaRate * load.from.length).toPrecision(12)), {
    path: ['rate'],
    error: `expected at least ${minAreaRate}/s per client area to verify the steady state`,
  })
  .refine((load) => (rateOfArea(load) * load.timeout) / 1000 <= maxInFlightPerArea, {
    path: ['rate'],
    error: `expected at most ${maxInFlightPerArea} concurrent operations per client area (lower load.rate or load.timeout)`,
  })
