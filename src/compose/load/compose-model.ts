// The keys of the Compose Specification that firedrill reads or changes. Other keys pass through. The schema converts
// the short and long forms, and the output of Compose 1.29 and 2, to one form.
import { z } from 'zod'

/** A mapping that may also be written as a list of `KEY=value` or of names. */
function mapping<Value extends z.ZodType>(value: Value) {
  const toEntry = (item: unknown): unknown[] => /^([^=]*)=(.*)$/s.exec(String(item))?.slice(1) ?? [item, null]
  return z.preprocess(
    (stated) => (Array.isArray(stated) ? Object.fromEntries(stated.map(toEntry)) : (stated ?? {})),
    z.record(z.string(), value),
  )
}

/** An object that may be left empty. */
function settings<Shape extends z.ZodRawShape>(shape: Shape) {
  return z.preprocess((stated) => stated ?? {}, z.looseObject(shape))
}

const optionalText = z.coerce.string().optional()
const names = z.array(z.coerce.string()).default([])
export const texts = mapping(z.coerce.string().nullable())

function parseShortMount(text: string): object {
  const [source = '', target, mode = ''] = text.split(':')
  if (target === undefined) return { type: 'volume', target: source }
  return { type: /^[./~$]/.test(source) ? 'bind' : 'volume', source, target, read_only: mode.split(',').includes('ro') }
}

const mount = z.preprocess(
  (stated) => (typeof stated === 'string' ? parseShortMount(stated) : stated),
  z.looseObject({ type: z.string(), source: optionalText, target: z.string(), read_only: z.unknown().optional() }),
)
export type Mount = z.infer<typeof mount>

/** The folders against which the targets of secrets and configs are resolved. */
export const grantFolders = { secrets: '/run/secrets', configs: '/' } as const
const grant = z.looseObject({
  source: z.string(),
  target: optionalText,
  uid: optionalText,
  gid: optionalText,
  mode: z.union([z.string(), z.number()]).optional(),
})
const grants = z
  .array(z.preprocess((stated) => (typeof stated === 'string' ? { source: stated } : stated), grant))
  .optional()
const hooks = z
  .array(
    z.looseObject({
      command: z.preprocess((stated) => [stated ?? []].flat(), names),
      environment: texts,
      user: optionalText,
      working_dir: optionalText,
    }),
  )
  .optional()
const resources = z.looseObject({}).nullish()
const build = settings({ tags: z.array(z.string()).optional() })

export const composeService = settings({
  image: optionalText,
  build: z.preprocess((stated) => (typeof stated === 'string' ? { context: stated } : stated), build).optional(),
  container_name: optionalText,
  hostname: optionalText,
  network_mode: optionalText,
  networks: mapping(settings({ aliases: names, ipv4_address: optionalText })),
  links: names,
  depends_on: mapping(settings({ condition: z.string().default('service_started') })),
  volumes: z.array(mount).default([]),
  volumes_from: names,
  secrets: grants,
  configs: grants,
  post_start: hooks,
  pre_stop: hooks,
  environment: texts,
  labels: texts,
  sysctls: texts,
  profiles: names,
  deploy: settings({
    resources: z.looseObject({ reservations: resources, limits: resources }).nullish(),
    restart_policy: z.looseObject({ condition: optionalText }).nullish(),
  }),
})
export type ComposeService = z.infer<typeof composeService>

const grantSources = mapping(settings({ file: optionalText, content: optionalText, environment: optionalText }))

export const composeProject = z.object({
  name: optionalText,
  services: z.record(z.string(), composeService),
  networks: mapping(settings({ ipam: settings({ config: z.array(settings({ subnet: optionalText })).default([]) }) })),
  volumes: mapping(settings({ driver_opts: texts })),
  secrets: grantSources,
  configs: grantSources,
})
export type ComposeProject = z.infer<typeof composeProject>

export function replicaCount(service: ComposeService): number {
  return Number(service.deploy['replicas'] ?? service['scale'] ?? 1)
}

/** The service whose network namespace this one shares; undefined if it has its own. */
export function networkOwner({ network_mode: mode = '' }: ComposeService): string | undefined {
  return /^service:(.+)$/.exec(mode)?.[1]
}

/** The names and static addresses by which other services may refer to this one, apart from its service name. */
export function otherNames({ container_name: container, hostname, networks }: ComposeService): readonly string[] {
  const attached = Object.values(networks).flatMap(({ aliases, ipv4_address: address }) => [...aliases, address])
  return [container, hostname, ...attached].filter((name) => name !== undefined)
}

export function isDockerSocket({ type, source = '' }: Mount): boolean {
  return type === 'bind' && /(docker|containerd|podman)\.sock(\.raw)?$|^(\/var)?\/run\/?$/.test(source)
}

/** The named volumes and host paths to which a service can write. */
export function writableSourcesOf({ volumes }: ComposeService): readonly string[] {
  return volumes.flatMap(({ source, read_only: isReadOnly }) => (isReadOnly ? [] : (source ?? [])))
}

/** The container's side of its published and exposed ports. */
export function statedPorts(service: Readonly<Record<string, unknown>>): readonly number[] {
  const stated = [service['ports'] ?? [], service['expose'] ?? []].flat() as (string | number | { target: number })[]
  return stated.map((port) =>
    typeof port === 'object' ? port.target : Number.parseInt(String(port).split(':').at(-1)!),
  )
}

/** The port of this machine under which Compose would publish a port of the container, if it is a fixed one. */
export function publishedPortOf(service: ComposeService, port: number): number | undefined {
  const stated = (service['ports'] ?? []) as (string | number | { target: number; published?: string | number })[]
  const pairs = stated.map((portMapping) =>
    typeof portMapping === 'object'
      ? [portMapping.target, portMapping.published]
      : String(portMapping).split(':').toReversed(),
  )
  const [, published] = pairs.find(([target]) => Number.parseInt(String(target)) === port) ?? []
  return Number.parseInt(String(published)) || undefined
}

/** Marks the volumes that firedrill adds to a project. Unlike the user's own, they do not state that their files must persist. */
export const addedVolumePrefix = 'firedrill-added-'
