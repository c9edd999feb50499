// The schema of a compose stack's topology file. docs/reference/compose-stacks.md describes each key.
import { z } from 'zod'
import { verifySettings } from '#schema/driver.ts'
import { hostSettings } from '#schema/hosts.ts'
import { scalar, texts } from '#schema/http-template.ts'
import { diagnosisSettings } from '#schema/log-patterns.ts'
import { lineOfText } from '#schema/names.ts'
import { runbookDefaultsShape } from '#schema/runbook.ts'
import { areaName, regionName } from '#schema/sites.ts'
import { statedSteering } from '#schema/steering/settings.ts'
import { positiveDurationText } from '#schema/values.ts'
import { workloadNames } from '#schema/workload.ts'
import { exactlyOne, httpWorkloadSchema } from './http-workload.ts'
import { diskSettings } from '#schema/disks.ts'

const permissions = [
  'internet',
  'internet-always',
  'host-network',
  'host-paths',
  'privileged',
  'docker-socket',
] as const
export type Permission = (typeof permissions)[number]

const names = z.array(z.string())
const portAndPath = z.string().regex(/^:\d+\//, 'expected a port and a path, such as ":8008/primary"')
const argv = z.array(scalar).min(1, 'expected a program and its arguments')

const commandWorkload = z
  .strictObject({
    command: argv,
    workloads: z.array(z.enum(workloadNames)).default([]),
    consistency: z.array(lineOfText).default([]),
    image: z.string().optional(),
    service: z.string().optional(),
    build: z.string().optional(),
    environment: texts.default({}),
    verify: verifySettings.optional(),
  })
  .refine(...exactlyOne(['image', 'service', 'build']))

/** The form of `workload` is chosen beforehand, because a union would report errors for the wrong form. */
function workloadSchema(workload: unknown) {
  if (typeof workload !== 'object' || workload === null)
    return z.string({ error: 'expected a database URL, HTTP templates (check, or write and read) or a command' })
  return 'command' in workload ? commandWorkload : httpWorkloadSchema({ ...workload })
}

export function topologySchema(workload: unknown) {
  return z.strictObject({
    compose: z.union([z.string().transform((path) => [path]), names.min(1)], {
      error: 'expected a path or a list of paths',
    }),
    name: lineOfText.optional(),
    environment: texts.default({}),
    regions: z
      .record(regionName, names.min(1, 'expected at least one service'))
      .refine((regions) => [1, 2, 3, 4, 5, 6, 7].includes(Object.keys(regions).length), 'expected 1 to 7 regions'),
    outside: names.default([]),
    jobs: names.default([]),
    dormant: names.default([]),
    areas: z
      .record(areaName, regionName)
      .refine((areas) => Object.keys(areas).length <= 7, 'expected at most 7 client areas')
      .default({}),
    links: z.unknown().optional(),
    steering: statedSteering.optional(),
    ...diskSettings.shape,
    ...hostSettings.shape,
    workload: workloadSchema(workload),
    database: z.string({ error: 'expected a URL such as postgres://app:${DB_PASSWORD}@db/app' }).optional(),
    members: z
      .array(z.string().regex(/^[^:]+(:\d{1,5})?$/, 'expected SERVICE or SERVICE:PORT'))
      .min(1)
      .optional(),
    primary: z
      .union(
        [
          z.literal('none'),
          z.strictObject({ http: portAndPath, standby: portAndPath }),
          z.strictObject({ exec: argv }),
        ],
        {
          error: 'expected none, { http: ":PORT/PATH", standby: ":PORT/PATH" } or { exec: [PROGRAM, ARGUMENT...] }',
        },
      )
      .optional(),
    diagnosis: diagnosisSettings.optional(),
    allow: z
      .record(z.string(), z.array(z.enum(permissions)), {
        error: 'expected permissions by service, such as { app: [internet] }',
      })
      .default({}),
    clocks: names.default([]),
    'external-hosts': names.default([]),
    mounts: z.record(z.string(), z.enum(['empty'])).default({}),
    'ready-within': positiveDurationText.prefault('3m'),
    ...runbookDefaultsShape,
  })
}

export type TopologySettings = z.infer<ReturnType<typeof topologySchema>>
