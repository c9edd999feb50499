// The `steering` setting of a topology. docs/reference/steering.md describes it.
import { z } from 'zod'
import { durationWithin } from '../values.ts'

export const steeringModes = ['glb', 'dns', 'anycast', 'anycast-glb'] as const
export type SteeringMode = (typeof steeringModes)[number]

export const populationNames = [
  'obedient',
  'min-ttl',
  'serve-stale',
  'keep-alive',
  'resolve-once',
  'public-resolver',
] as const
export type Population = (typeof populationNames)[number]

const between = (minMs: number, maxMs: number, range: string) =>
  durationWithin(z.number().min(minMs, `expected ${range}`).max(maxMs, `expected ${range}`))
const ttl = between(0, 86_400_000, 'a TTL of at most one day').refine((ms) => ms % 1000 === 0, 'expected whole seconds')
const count = z.number().int().min(1).max(1000)
export const percent = z.number('expected a whole percentage from 0 to 100, without the % sign').int().min(0).max(100)
const total = (parts: unknown): number => Object.values(parts as Record<string, number>).reduce((sum, n) => sum + n, 0)
const addsUp = z.refine((parts) => total(parts) === 100, {
  error: ({ input }) => `expected percentages that add up to 100 (these add up to ${total(input)})`,
})
const mix = z.partialRecord(z.enum(populationNames), percent).check(addsUp)

const healthCheck = z.strictObject({
  url: z
    .string()
    .regex(/^(:\d{1,5})?\/[\w./?&=%~+-]*$/, 'expected a path with an optional port, such as /healthz or ":8008/health"')
    .refine((url) => URL.canParse(`http://host${url}`), 'expected a port of at most 65535')
    .optional()
    .describe(
      "The path that the health check requests in each region. A 2xx or 3xx status passes. By default, the stack's own check.",
    ),
  interval: between(100, 300_000, '100ms to 5m').prefault('400ms').describe('The time between two checks.'),
  timeout: between(100, 60_000, '100ms to 1m').prefault('1s').describe('The time limit of one check.'),
  fall: count.default(2).describe('Consecutive failures after which a region is unhealthy.'),
  rise: count.default(3).describe('Consecutive successes after which it is healthy again.'),
  'hold-down': between(0, 3_600_000, 'at most 1h')
    .prefault(0)
    .describe('How long a region that has failed must pass every check before it is used again.'),
})

export const dnsSettings = {
  ttl: ttl.prefault('30s').describe('How long an answer may be cached.'),
  'negative-ttl': ttl.prefault('5s').describe('How long the absence of a record may be cached (RFC 2308).'),
  quorum: z
    .boolean()
    .default(true)
    .describe('Require a majority of the health checkers to declare a region unhealthy.'),
  populations: mix.default({ obedient: 100 }).describe('The percentage of clients with each behavior.'),
  groups: count
    .min(20)
    .max(100)
    .default(20)
    .describe('The number of client groups in each area and population. Each group has its own DNS cache entry.'),
  'min-ttl': ttl.prefault('60s').describe('The minimum TTL of the resolver that the `min-ttl` population uses.'),
}

export const glbSettings = {
  'eject-after': count.optional().describe('Eject a region after this many consecutive failed requests.'),
}

export const anycastSettings = {
  bfd: z.boolean().default(true).describe('Detect a silent router with BFD (RFC 5880).'),
  'fail-open': z
    .boolean()
    .default(false)
    .describe('An unhealthy region keeps announcing its anycast route, which is used only if no region is healthy.'),
}

export const steeringSettings = z.strictObject({
  mode: z.enum(steeringModes).describe('How clients find a region.'),
  'health-check': healthCheck.prefault({}).describe('How regions are checked.'),
  ...dnsSettings,
  ...glbSettings,
  ...anycastSettings,
})
/** Durations are in ms. */
export type SteeringSettings = z.infer<typeof steeringSettings>

export type StatedSteering = SteeringMode | z.input<typeof steeringSettings>

/** Converts parsed settings back to their written form, without defaults. */
function asWritten({ shape }: z.ZodObject, parsed: object): object {
  const entries = Object.entries(parsed).flatMap(([key, value]: [string, unknown]) => {
    const schema = shape[key] as z.ZodType
    if (JSON.stringify(value) === JSON.stringify(schema.safeParse(undefined).data)) return []
    if (key === 'health-check') return [[key, asWritten(healthCheck, value as object)]]
    const isDuration = typeof value === 'number' && !schema.safeParse(value).success
    return [[key, isDuration ? (value % 1000 === 0 ? `${value / 1000}s` : `${value}ms`) : value]]
  })
  return Object.fromEntries(entries) as object
}

/** The setting in a topology. It is stored in its shortest written form, so that `{ mode: glb }` equals `glb`. */
export const statedSteering = z
  .union([z.enum(steeringModes), steeringSettings])
  .transform((parsed): StatedSteering => {
    if (typeof parsed === 'string') return parsed
    const written = asWritten(steeringSettings, parsed)
    return Object.keys(written).length === 1 ? parsed.mode : (written as StatedSteering)
  })
  .describe('How clients find a region: a mode, or a mapping with `mode` and its settings.')

export function modeOf(steering: StatedSteering): SteeringMode {
  return typeof steering === 'string' ? steering : steering.mode
}

/** Cached, because validating one runbook reads the settings dozens of times. */
const defaultsByMode: Partial<Record<SteeringMode, SteeringSettings>> = {}

/** Applies the defaults. Returns null for a compose stack without steering. */
export function steeringOf(topology: { readonly steering: StatedSteering }): SteeringSettings
export function steeringOf(topology: { readonly steering?: StatedSteering | undefined }): SteeringSettings | null
export function steeringOf({ steering }: { readonly steering?: StatedSteering | undefined }): SteeringSettings | null {
  if (typeof steering === 'string') return (defaultsByMode[steering] ??= steeringSettings.parse({ mode: steering }))
  return steering ? steeringSettings.parse(steering) : null
}

/** Whether steering sends writes to the primary of the latest epoch, regardless of distance and of traffic overrides. */
export function routesWrites(
  topology: { readonly steering?: StatedSteering | undefined },
  hasEpochs: boolean,
): boolean {
  return hasEpochs && steeringOf(topology)?.['health-check'].url === undefined
}
