// The schema of a compose stack's topology file. docs/reference/compose-stacks.md describes each key.
import { z } from 'zod'
import { bodyCondition, responsePatterns } from '#protocol/driver.ts'
import { hostSettings } from '#protocol/hosts.ts'
import { diagnosisSettings } from '#protocol/log-patterns.ts'
import { lineOfText } from '#protocol/names.ts'
import { runbookDefaultsShape } from '#protocol/runbook.ts'
import { areaName, regionName } from '#protocol/sites.ts'
import { statedSteering } from '#protocol/steering/settings.ts'
import { positiveDurationText } from '#protocol/values.ts'
import { workloadNames } from '#protocol/workload.ts'
import { permissions } from './outline.ts'

const names = z.array(z.string())
const scalar = z.union([z.string(), z.number(), z.boolean()], { error: 'expected text' }).transform(String)
const texts = z.record(z.string(), scalar).default({})
const argv = z.array(scalar).min(1, 'expected a program and its arguments')
const pointer = z.string().startsWith('/', 'expected a JSON Pointer such as /id').optional()
const condition = bodyCondition.optional()

export const httpMethods = { get: 'GET', post: 'POST', put: 'PUT', patch: 'PATCH' } as const
const url = z.string().optional()
const request = { get: url, post: url, put: url, patch: url, headers: texts, json: z.json().optional() }

function exactlyOne(keys: readonly string[]): [(value: object) => boolean, string] {
  return [(value) => keys.filter((key) => key in value).length === 1, `expected exactly one of ${keys.join(', ')}`]
}
const oneMethod = exactlyOne(Object.keys(httpMethods))

const httpWorkload = z.strictObject({
  write: z
    .strictObject({
      ...request,
      ok: condition,
      id: pointer,
      failed: responsePatterns.default([]),
    })
    .refine(...oneMethod)
    .refine((write) => JSON.stringify(write).includes('{key}'), 'expected a request that contains {key}'),
  read: z
    .strictObject({
      ...request,
      ok: condition,
      found: condition,
      value: pointer,
      absent: responsePatterns.default([404]),
    })
    .refine(...oneMethod),
  verify: z.strictObject({ url: z.string(), query: z.string() }).optional(),
})

const commandWorkload = z
  .strictObject({
    command: argv,
    workloads: z.array(z.enum(workloadNames)).default([]),
    consistency: z.array(lineOfText).default([]),
    image: z.string().optional(),
    service: z.string().optional(),
    build: z.string().optional(),
    environment: texts,
  })
  .refine(...exactlyOne(['image', 'service', 'build']))

/** The form of `workload` is chosen beforehand, because a union would report errors for the wrong form. */
export function topologySchema(workload: unknown) {
  const isMapping = typeof workload === 'object' && workload !== null
  return z.strictObject({
    compose: z.union([z.string().transform((path) => [path]), names.min(1)], {
      error: 'expected a path or a list of paths',
    }),
    name: lineOfText.optional(),
    environment: texts,
    regions: z
      .record(regionName, names.min(1, 'expected at least one service'))
      .refine((regions) => [2, 3, 4, 5, 6, 7].includes(Object.keys(regions).length), 'expected 2 to 7 regions'),
    outside: names.default([]),
    jobs: names.default([]),
    areas: z
      .record(areaName, regionName)
      .refine((areas) => Object.keys(areas).length <= 7, 'expected at most 7 client areas')
      .default({}),
    links: z.unknown().optional(),
    steering: statedSteering.optional(),
    ...hostSettings.shape,
    workload: isMapping
      ? 'command' in workload
        ? commandWorkload
        : httpWorkload
      : z.string({ error: 'expected a database URL, HTTP templates (write, read) or a command' }),
    members: z
      .array(z.string().regex(/^[^:]+(:\d{1,5})?$/, 'expected SERVICE or SERVICE:PORT'))
      .min(1)
      .optional(),
    primary: z
      .union(
        [
          z.literal('none'),
          z.strictObject({ http: z.string().regex(/^:\d+\//, 'expected a port and a path, such as ":8008/primary"') }),
          z.strictObject({ exec: argv }),
        ],
        {
          error: 'expected none, { http: ":PORT/PATH" } or { exec: [PROGRAM, ARGUMENT...] }',
        },
      )
      .optional(),
    diagnosis: diagnosisSettings.optional(),
    allow: z.array(z.enum(permissions)).default([]),
    'ready-within': positiveDurationText.prefault('3m'),
    ...runbookDefaultsShape,
  })
}

export type TopologySettings = z.infer<ReturnType<typeof topologySchema>>
