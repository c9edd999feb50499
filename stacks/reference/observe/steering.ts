// Finds the regions that a client area's writes and reads are routed to, by querying its load balancer or DNS resolver.
import { decode, encode, type Answer } from 'dns-packet'
import { firstDataSet } from '#protocol/reference/data-set.ts'
import { dnsNamesOf } from '#protocol/dns.ts'
import { isRegion, type Layout } from '#protocol/layout.ts'
import { siteOfOctet } from '#protocol/site-networks.ts'
import { ports, type Area, type Region } from '#protocol/sites.ts'
import type { SteeringName } from '#protocol/steering.ts'
import type { Steering } from '#harness/observe/dashboard/model/state.ts'
import type { ReferenceWorld } from '../control/data-set-view.ts'

const timeoutMs = 2000

/** @param text output of HAProxy's `show map` for the routes that services/glb/steering.lua maintains */
export function parseHaproxySteering({ regions }: Layout, text: string, dataSet = firstDataSet): Steering {
  const route = (use: keyof Steering): Region | null =>
    regions.find((region) => text.includes(` ${dataSet}.${use} ${region}\n`)) ?? null
  return { writes: route('writes'), reads: route('reads') }
}

/** The last octet of an address names its site. */
export function regionOfAddress(layout: Layout, address: string): Region | null {
  const site = siteOfOctet(layout, Number(address.split('.')[3]))
  return site !== undefined && isRegion(layout, site) ? site : null
}

const probes: Readonly<
  Record<SteeringName, (world: ReferenceWorld, area: Area, dataSet: string) => Promise<Steering>>
> = {
  async glb(world, area, dataSet) {
    const script = 'exec 3<>/dev/tcp/127.0.0.1/9999; echo "show map /tmp/routes.map" >&3; cat <&3'
    const { stdout } = await world.exec({ site: area, service: 'glb' }, ['bash', '-c', script])
    return parseHaproxySteering(world.topology, stdout, dataSet)
  },

  async dns(world, area, dataSet) {
    const names = dnsNamesOf(dataSet)
    const [writes, reads] = await Promise.all([resolve(world, area, names.writes), resolve(world, area, names.reads)])
    return { writes, reads }
  },
}

/** @throws Error if the load balancer or resolver does not respond */
export async function probeSteering(world: ReferenceWorld, area: Area, dataSet: string): Promise<Steering> {
  return await probes[world.topology.steering](world, area, dataSet)
}

/** Uses DNS over TCP, with length-prefixed messages, because the gateway forwards only streams. */
async function resolve(world: ReferenceWorld, area: Area, name: string): Promise<Region | null> {
  const stream = await world.gateway.connect(`resolver.${area}`, ports.dns, timeoutMs)
  try {
    const question = encode({ type: 'query', id: 1, flags: 0x100, questions: [{ type: 'A', name }] })
    const length = Buffer.alloc(2)
    length.writeUInt16BE(question.length)
    stream.write(Buffer.concat([length, question]))
    let received = Buffer.alloc(0)
    const late = setTimeout(() => stream.destroy(new Error(`the resolver of ${area} did not respond`)), timeoutMs)
    try {
      for await (const chunk of stream) {
        received = Buffer.concat([received, chunk as Buffer])
        if (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0)) break
      }
    } finally {
      clearTimeout(late)
    }
    const answer = decode(received.subarray(2)).answers?.find((each: Answer) => each.type === 'A')
    return answer?.type === 'A' ? regionOfAddress(world.topology, answer.data) : null
  } finally {
    stream.destroy()
  }
}
