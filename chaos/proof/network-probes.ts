// Network probes that run inside a site. They use only bash, which is cheap to start and present in every image.
import * as dnsPacket from 'dns-packet'
import type { Packet, StringAnswer } from 'dns-packet'
import { hostClass, hostsOf, type Layout } from '#protocol/layout.ts'
import { packetClass, ports, type LinkClass, type Site } from '#protocol/sites.ts'
import type { RunningWorld, ServiceName, Target } from '#world/running-world.ts'
import { formatTargetName, type Link } from './targets.ts'

const scriptLimitS = 3

/** A port of each service that is cheap to connect to, preferably the control port. */
const openPorts: Readonly<Record<Exclude<ServiceName, 'wan'>, number>> = {
  app: ports.app,
  gate: ports.control,
  postgres: ports.control,
  redis: ports.redis,
  kafka: ports.kafka,
  etcd: ports.etcd,
  controller: ports.control,
  bridge: ports.control,
  objects: ports.control,
  dns: ports.control,
  client: ports.control,
  resolver: ports.dns,
  glb: ports.glb,
}

type SiteService = keyof typeof openPorts

/** Two containers whose packets cross a given link in a given traffic class. */
export interface LinkEndpoints {
  readonly source: Target
  /** Destination host name, such as `postgres.b`. */
  readonly host: string
  readonly port: number
  readonly class: LinkClass
}

/** Returns the names of running containers, such as `postgres.b`. */
export async function runningContainerNames(world: RunningWorld): Promise<ReadonlySet<string>> {
  const facts = await world.containers()
  return new Set(facts.filter(({ state }) => state === 'running').map(formatTargetName))
}

function servicesAt(layout: Layout, site: Site): readonly (readonly [SiteService, number])[] {
  return Object.entries(hostsOf(layout, site)) as [SiteService, number][]
}

/**
 * Finds two containers whose packets cross the link in the given class, or in any class if it is undefined.
 * @param usable filters for the source and destination, by container name
 * @returns null if there are none
 */
export function findEndpoints(
  layout: Layout,
  { from, to }: Link,
  linkClass: LinkClass | undefined,
  usable: { readonly source: (name: string) => boolean; readonly host: (name: string) => boolean },
): LinkEndpoints | null {
  for (const [source, sourceNumber] of servicesAt(layout, from)) {
    if (!usable.source(`${source}.${from}`)) continue
    for (const [host, number] of servicesAt(layout, to)) {
      const actualClass = packetClass(hostClass(layout, from, sourceNumber), hostClass(layout, to, number))
      if ((linkClass !== undefined && actualClass !== linkClass) || !usable.host(`${host}.${to}`)) continue
      return {
        source: { site: from, service: source },
        host: `${host}.${to}`,
        port: openPorts[host],
        class: actualClass,
      }
    }
  }
  return null
}

/** Runs a bash script in a container for at most `scriptLimitS` seconds, and returns its output so far. */
export async function runInside(
  world: RunningWorld,
  target: Target,
  script: string,
  argv: readonly (string | number)[],
): Promise<string> {
  const command = ['timeout', String(scriptLimitS), 'bash', '-c', script, 'bash', ...argv.map(String)]
  return (await world.exec(target, command)).stdout
}

// Nothing listens on this port. The resulting ICMP error makes the next send fail, so each send is retried once.
// A burst reuses one socket: a socket per datagram is four times slower and cannot saturate 10 Mbit/s on a busy machine.
const discardPort = 9
const datagrams = `
rounds=$1 pause=$2 each=$3 bytes=$4; shift 4
payload=$(printf '%*s' "$bytes" '')
for ((round = 0; round < rounds; round++)); do
  for host; do
    for ((i = 0; i < each; i++)); do printf %s "$payload" || printf %s "$payload"; done 2>/dev/null >/dev/udp/"$host"/${discardPort}
  done
  sleep "$pause"
done
`

/** Sends datagrams from all sources concurrently. Failures are ignored, because a source may have just exited. */
export async function sendDatagrams(
  world: RunningWorld,
  ends: readonly LinkEndpoints[],
  options: { readonly rounds: number; readonly pauseMs: number; readonly each: number; readonly bytes: number },
): Promise<void> {
  const bySource = Map.groupBy(ends, ({ source }) => formatTargetName(source))
  const { rounds, pauseMs, each, bytes } = options
  await Promise.allSettled(
    [...bySource.values()].map(async (group) => {
      const [first] = group
      if (first === undefined) return
      const hosts = group.map(({ host }) => host)
      await runInside(world, first.source, datagrams, [rounds, pauseMs / 1000, each, bytes, ...hosts])
    }),
  )
}

const handshakes = `
host=$1 port=$2 count=$3 pause=$4
for ((i = 0; i < count; i++)); do
  (
    from=$EPOCHREALTIME
    { : <>/dev/tcp/"$host"/"$port"; } 2>/dev/null || exit
    to=$EPOCHREALTIME
    echo $((\${to/./} - \${from/./}))
  ) &
  sleep "$pause"
done
wait
`

/** Returns TCP handshake times in ms, measured inside the source container. Handshakes that time out are omitted. */
export async function handshakeTimes(
  world: RunningWorld,
  { source, host, port }: LinkEndpoints,
  options: { readonly count: number; readonly pauseMs: number },
): Promise<readonly number[]> {
  const argv = [host, port, options.count, options.pauseMs / 1000]
  const output = await runInside(world, source, handshakes, argv)
  return output
    .split('\n')
    .filter((line) => /^\d+$/.test(line))
    .map((line) => Number(line) / 1000)
}

/** A DNS response code, such as `NOERROR`, and the first A record. */
export interface DnsReply {
  readonly code: string
  readonly address: string | null
}

// The query is passed as escape sequences, because arguments cannot contain NUL bytes. The response is printed in hex.
const query = `
exec 3<>/dev/udp/"$1"/${ports.dns} || exit
printf "$2" >&3
timeout 1 dd bs=4096 count=1 <&3 2>/dev/null | od -An -v -tx1
`

/** Sends one A query over UDP from inside a container. Returns null if no response arrives within a second. */
export async function queryDns(
  world: RunningWorld,
  source: Target,
  host: string,
  name: string,
): Promise<DnsReply | null> {
  const question: Packet = { type: 'query', id: 7, flags: 0x100, questions: [{ type: 'A', name, class: 'IN' }] }
  const escapes = dnsPacket.encode(question).toString('hex').replaceAll(/../g, '\\x$&')
  const output = await runInside(world, source, query, [host, escapes])
  const message = Buffer.from(output.replaceAll(/\s/g, ''), 'hex')
  if (message.length === 0) return null
  const reply = dnsPacket.decode(message)
  const record = reply.answers?.find((each): each is StringAnswer => each.type === 'A')
  return { code: (reply as unknown as { rcode: string }).rcode, address: record?.data ?? null }
}
