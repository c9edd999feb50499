// The schema of a compose stack's topology file. The descriptions are shown in editors.
import { z } from 'zod'
import { providers } from '#databases/providers.ts'
import { verifySettings } from '#schema/load/driver.ts'
import { hostSettings } from '#schema/topology/hosts.ts'
import { scalar, texts } from '#schema/load/http-template.ts'
import { diagnosisSettings, regularExpression } from '#schema/journal/log-patterns.ts'
import { lineOfText } from '#schema/names.ts'
import { runbookDefaultsShape } from '#schema/runbook/runbook.ts'
import { acceptSettings } from '#schema/topology/accept.ts'
import { areaName, regionName } from '#schema/topology/sites.ts'
import { statedSteering } from '#schema/steering/settings.ts'
import { positiveDurationText } from '#schema/values.ts'
import { workloadNames } from '#schema/load/workload.ts'
import { diskSettings } from '#schema/topology/disks.ts'
import { anyHttpWorkload, captureName, exactlyOne, httpWorkloadSchema, request, methodKeys } from './http-workload.ts'
import { featureSettings } from '#extensions/registry.ts'
import type { FeatureSetting } from '#extensions/setting.ts'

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
    command: argv.describe('A driver that answers JSON requests on its standard input.'),
    workloads: z.array(z.enum(workloadNames)).default([]).describe('The workloads that it supports besides `set`.'),
    consistency: z.array(lineOfText).default([]).describe('Its consistency levels. The first is the default.'),
    image: z.string().optional().describe('Run it in this image.'),
    service: z.string().optional().describe('Run it in the image of this service.'),
    build: z.string().optional().describe('Run it in an image that is built from this folder.'),
    environment: texts.default({}).describe('Its environment variables.'),
    verify: verifySettings.optional(),
  })
  .refine(...exactlyOne(['image', 'service', 'build']))

/**
 * The schema for the form of `workload` that the file uses. A union of all forms would report errors for the wrong one.
 */
function workloadSchema(workload: unknown) {
  if (typeof workload !== 'object' || workload === null)
    return z.string({ error: 'expected a database URL, HTTP templates (check, or write and read) or a command' })
  return 'command' in workload ? commandWorkload : httpWorkloadSchema({ ...workload })
}

const roleProbe = z.union(
  [
    z.literal('none'),
    z.strictObject({
      http: portAndPath.describe('Returns 200 only on the primary.'),
      standby: portAndPath.describe('Returns 200 only on a standby that is replicating.'),
    }),
    z.strictObject({
      exec: argv.describe('Exits with 0 on the primary, and with 1 on a standby that is replicating.'),
    }),
  ],
  { error: 'expected none, { http: ":PORT/PATH", standby: ":PORT/PATH" } or { exec: [PROGRAM, ARGUMENT...] }' },
)

const commandLine = z.union([z.string().min(1), argv], { error: 'expected a shell command or a list of arguments' })

const contents = z
  .strictObject({
    s3: z
      .strictObject({
        'access-key': scalar.describe('The ID of the key.'),
        'secret-key': scalar.describe('The secret of the key.'),
        region: z.string().default('us-east-1').describe('The region for which requests are signed.'),
      })
      .optional()
      .describe('The login with which all buckets at `port` can be read.'),
    command: commandLine
      .optional()
      .describe('A command in its container that prints one line for each stored item, in any order.'),
  })
  .refine(...exactlyOne(['s3', 'command']))

const dependency = z
  .strictObject(
    {
      url: z.string().optional().describe('Its URL, if firedrill has a driver for this product.'),
      port: z.int().min(1).max(65_535).optional().describe('Its TCP port, which is enough for any service.'),
      optional: z.boolean().default(false).describe('Whether the app must keep serving while it is down.'),
      contents: contents
        .optional()
        .describe('The way to list its data, which is compared after a restore. A database with a `url` needs none.'),
      provider: z
        .enum(Object.keys(providers))
        .optional()
        .describe('The managed service that runs it in production. It selects the cases and their downtime.'),
    },
    { error: ({ code }) => (code === 'invalid_type' ? 'expected { url: URL } or { port: PORT }' : undefined) },
  )
  .refine(...exactlyOne(['url', 'port']))
  .refine((stated) => stated.contents?.s3 === undefined || stated.port !== undefined, 'expected "port" beside "s3"')
export type DependencySettings = z.infer<typeof dependency>

const setupCommand = z.strictObject(
  {
    in: z.string({ error: 'expected the name of a service' }).describe('The service in which it runs.'),
    command: commandLine.describe('A command for `sh -c`, or a list of arguments, which needs no shell.'),
    capture: z
      .record(
        captureName,
        z.strictObject(
          { regex: regularExpression.describe('Selects its first group from the output.') },
          'expected { regex: PATTERN }',
        ),
      )
      .default({})
      .describe('Defines secret placeholders for later commands and for HTTP templates.'),
  },
  {
    error: ({ code }) =>
      code === 'invalid_type'
        ? 'expected a command such as { in: app, command: ./migrate }, or a request such as { post: URL }'
        : undefined,
  },
)
export type SetupCommand = z.infer<typeof setupCommand>
export type SetupStep = SetupCommand | z.infer<typeof request>

export const isCommand = (step: SetupStep): step is SetupCommand => 'command' in step

export const includeStep = z.strictObject({
  include: z.string().min(1).describe('A file beside this one, whose `setup` has further steps.'),
})

/** `includeSetup` replaces each `include` before the settings are read. */
const anySetup = z.array(z.union([setupCommand, request, includeStep]), {
  error: 'expected a list such as [{ in: app, command: ./migrate }]',
}) as z.ZodType<SetupStep[]>

/** The schema for the forms of these steps. A union would report errors for the wrong form. */
function setupSchema(stated: unknown, { mayInclude = true } = {}): z.ZodType<SetupStep[]> {
  const isRequest = (step: unknown): boolean => methodKeys.some((method) => method in Object(step))
  function formOf(step: unknown): z.ZodType {
    if (mayInclude && 'include' in Object(step)) return includeStep
    return isRequest(step) ? request : setupCommand
  }
  const [first, ...others] = Array.isArray(stated) ? stated.map(formOf) : []
  return first === undefined ? anySetup : (z.tuple([first, ...others]) as z.ZodType<SetupStep[]>)
}

/** @param stated the contents of a file that `setup` includes */
export function includedSchema(stated: unknown) {
  const { setup } = Object(stated) as Readonly<Record<string, unknown>>
  return z.strictObject({
    gaps: z.array(z.string().regex(/^\P{Cc}+$/u, 'expected one line of text')).optional(),
    setup: setupSchema(setup, { mayInclude: false }),
  })
}

function withForms<Workload extends z.ZodType>(workload: Workload, setup: z.ZodType<SetupStep[]>) {
  return z.strictObject({
    compose: z
      .union([z.string().transform((path) => [path]), names.min(1)], { error: 'expected a path or a list of paths' })
      .describe('The compose file, or a list of a file and its overrides, relative to this file.'),
    name: lineOfText.optional().describe('The label in reports.'),
    environment: texts
      .default({})
      .describe('Variables for the compose file and for `${NAME}`. They override the shell.'),
    regions: z
      .record(regionName, names.min(1, 'expected at least one service'))
      .refine((regions) => [1, 2, 3, 4, 5, 6, 7].includes(Object.keys(regions).length), 'expected 1 to 7 regions')
      .optional()
      .describe('The services in each of 1 to 7 regions. An app with one database needs none.'),
    outside: names.default([]).describe('Services and named volumes that no delay or fault affects.'),
    jobs: names.default([]).describe('Services that run once, and must succeed before the stack is ready.'),
    omit: names.default([]).describe('Services that do not start, and host paths that are not mounted.'),
    dormant: names.default([]).describe('Services that run only after a `start` step.'),
    areas: z
      .record(areaName, regionName)
      .refine((areas) => Object.keys(areas).length <= 7, 'expected at most 7 client areas')
      .default({})
      .describe('Client areas outside the regions, each with its nearest region.'),
    links: z
      .unknown()
      .optional()
      .describe('One-way delays between regions: one for all, `cloud`, or a mapping such as `{ a <-> b: 35ms }`.'),
    steering: statedSteering.optional(),
    ...diskSettings.shape,
    ...hostSettings.shape,
    workload: workload
      .optional()
      .describe(
        "The clients' operations: a database URL, HTTP templates or a command. For an app, firedrill can find requests.",
      ),
    setup: setup
      .default([])
      .describe(
        'Commands and HTTP requests that run once in each world, in this order, such as migrations or a sign-up.',
      ),
    dependencies: z
      .record(z.string(), dependency, {
        error: 'expected dependencies by service, such as { db: { url: postgres://db/app }, queue: { port: 5672 } }',
      })
      .default({})
      .describe('The databases, caches, brokers and other services that the app uses. Each is drilled in turn.'),
    ...(Object.fromEntries(featureSettings().map(({ key, schema }) => [key, schema])) as {}),
    members: z
      .array(z.string().regex(/^[^:]+(:\d{1,5})?$/, 'expected SERVICE or SERVICE:PORT'))
      .min(1)
      .optional()
      .describe('The services that store the data, as `SERVICE` or `SERVICE:PORT`.'),
    primary: roleProbe.optional().describe('How to find the primary, or `none` if several members accept writes.'),
    diagnosis: diagnosisSettings.optional().describe('Log patterns that explain an outage.'),
    accept: acceptSettings.optional().describe('The parts and symptoms that do not fail a drill.'),
    allow: z
      .record(z.string(), z.array(z.enum(permissions)), {
        error: 'expected permissions by service, such as { app: [internet] }',
      })
      .default({})
      .describe('Permissions by service, such as `{ app: [internet] }`.'),
    clocks: names.default([]).describe('The services that `clock-skew` may target.'),
    'external-hosts': names
      .default([])
      .describe('The hosts that a service with internet access names in its environment.'),
    mounts: z
      .record(z.string(), z.enum(['empty']))
      .default({})
      .describe('Mounted folders that start empty instead of being copied.'),
    'ready-within': positiveDurationText
      .prefault('5m')
      .describe('The time limit for the whole startup, including `setup`.'),
    ...runbookDefaultsShape,
    // The harness reads and checks these keys, because they do not affect the world.
    drills: z.unknown().optional(),
  })
}

/** @param stated the contents of the file */
export function topologySchema(stated: unknown) {
  const { workload, setup } = Object(stated) as Readonly<Record<string, unknown>>
  return withForms(workloadSchema(workload), setupSchema(setup))
}

/** Accepts every form of `workload`, for the JSON Schema. */
export function anyTopologySchema() {
  return withForms(z.union([z.string(), anyHttpWorkload, commandWorkload]), anySetup)
}

/** The keys that features add. A feature declares its own, as it does with `FeatureKeys`. */
export interface AddedSettings {}

export type TopologySettings = z.infer<ReturnType<typeof topologySchema>> & Readonly<AddedSettings>

/** The features' settings that the file, the runbook or an option has activated. */
export function activeSettingsOf(settings: Readonly<Record<string, unknown>>): readonly FeatureSetting[] {
  return featureSettings().filter(({ key }) => (settings[key] as { active: boolean }).active)
}
