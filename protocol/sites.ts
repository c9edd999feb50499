// The names of a world's sites, their hosts with numbers and ports, and the classes of what they send. Which sites a world has, and
// where they are: layout.ts.
import { z } from 'zod'

/**
 * A site's name as part of a pattern. It becomes part of host names and of names of containers and networks (`app.a`), of variables,
 * in capital letters (`FIREDRILL_NET_A`), and of names in Postgres (`a-7`): all of them take these letters.
 */
export const siteWord = '[a-z][a-z0-9]{0,11}'

const rule = '(1 to 12 lower-case letters and digits, a letter first)'
/** What a shape expects. Whoever knows the world says which names it has. */
export const regionWords = `the name of a region ${rule}`
export const areaWords = `the name of a client area ${rule}`

/** What means something else in targets, networks or JavaScript. */
const taken: readonly string[] = ['all', 'bridge', 'constructor', 'oob', 'region', 'wan']

function nameOf(words: string): z.ZodString {
  return z
    .string({ error: `expected ${words}` })
    .regex(new RegExp(`^${siteWord}$`), `expected ${words}`)
    .refine(
      (name) => !taken.includes(name),
      `expected another name than ${taken.join(', ')}: these mean something else`,
    )
}

/** Any well-formed name: whether a world has a region that is called so, its layout says. */
export const regionName = nameOf(regionWords).brand<'region'>()
export type Region = z.infer<typeof regionName>
export const areaName = nameOf(areaWords).brand<'area'>()
export type Area = z.infer<typeof areaName>
/** Of a region or an area. */
export const siteName = nameOf(`the name of a site ${rule}`) as unknown as typeof regionName | typeof areaName
export type Site = z.infer<typeof siteName>

/** Host numbers inside a region. */
export const regionHosts = {
  app: 1,
  postgres: 2,
  redis: 3,
  kafka: 4,
  etcd: 5,
  controller: 6,
  bridge: 7,
  dns: 8,
  gate: 9,
  /** In a world with backups or attachments only. */
  objects: 10,
} as const
/** Host numbers inside a witness. */
export const witnessHosts = { etcd: regionHosts.etcd, controller: regionHosts.controller } as const
/** Host numbers inside a client area. */
export const areaHosts = { client: 1, resolver: 2, glb: 3 } as const
/** Host numbers that exist in every site: Docker's own bridge (the network's gateway), and the WAN. */
export const siteHosts = { bridge: 14, wan: 15 } as const
/** Bits of a host's number: a site has 16 addresses in the /24 of each site, so that 15 sites fit into one. */
export const hostBits = 4

export type RegionHost = keyof typeof regionHosts
export type AreaHost = keyof typeof areaHosts

/** TCP and UDP ports, the same in every site. */
export const ports = {
  app: 8080,
  glb: 8080,
  /** The gates' readiness feed (readiness.ts), for all data sets. */
  readiness: 8079,
  postgres: 5432,
  redis: 6379,
  kafka: 9092,
  /** S3 over TLS. */
  objects: 7070,
  etcd: 2379,
  etcdPeer: 2380,
  dns: 53,
  /** The control listener of every Node service (bearer token `control`), the WAN's fence device included (token `fence`). */
  control: 9000,
  /** UDP: heartbeats from controllers and agents to controllers. */
  heartbeat: 9001,
  /** On the WAN's address in each site that votes (bearer token `provisioner`). */
  provisioner: 9002,
  /** The gateway, on the WAN's out-of-band network only. */
  gateway: 7000,
} as const

/** Classes of hosts to which a link setting can be limited. */
export const linkClasses = ['control', 'postgres', 'kafka', 'app', 'dns', 'objects'] as const
export type LinkClass = (typeof linkClasses)[number]

/** The class of a packet between two hosts: the first class of `linkClasses`' order (app last) that either end has. */
export function packetClass(from: LinkClass, to: LinkClass): LinkClass {
  const precedence: readonly LinkClass[] = ['control', 'postgres', 'kafka', 'objects', 'dns', 'app']
  return precedence.find((each) => each === from || each === to) ?? 'app'
}
