// The fence device cuts a region's network links on request (fabric fencing). It listens on the WAN's address in each
// site. An accepted command is persisted and applied before the response is sent.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { electorateOf, type Layout } from '#schema/topology/layout.ts'
import { siteOfOctet } from '#schema/world/site-networks.ts'
import type { Region, Site } from '#schema/topology/sites.ts'
import { type FenceBreak, type FenceReply, fenceRequest, type FenceState } from '#services/shared/reference/fence.ts'
import { monotonicNs } from '#util/clock.ts'
import { createControlListener } from '#util/control-listener.ts'
import type { Log } from '#util/log.ts'
import { readJson, writeDurably } from '#containers/wan/durable.ts'
import type { Links } from '#containers/wan/links.ts'
import { expectShape, expectSite } from '#util/malformed.ts'
import { DeviceFault } from './device-fault.ts'
import { clearFence, decideFence, fencedRegions, fenceRecords, type FenceRecords } from './fence.ts'

export class FenceDevice {
  readonly breakage: DeviceFault<FenceBreak['mode']>
  readonly #layout: Pick<Layout, 'regions' | 'witness'>
  readonly #file: string
  readonly #links: Links
  readonly #log: Log
  #memory: FenceRecords

  constructor(layout: Pick<Layout, 'regions' | 'witness'>, file: string, links: Links, log: Log) {
    this.#layout = layout
    this.#file = file
    this.#links = links
    this.#log = log
    this.breakage = new DeviceFault('fence device', log)
    this.#memory = fenceRecords.parse(readJson(file) ?? [])
    links.fence(fencedRegions(this.#memory))
  }

  state(): FenceState {
    return { ...this.breakage.state(), dataSets: this.#memory }
  }

  execute(order: 'fence' | 'unfence', body: unknown): { readonly status: 200 | 409; readonly reply: FenceReply } {
    const request = expectShape(fenceRequest, body)
    expectSite(this.#layout.regions, 'site', request.site)
    const verdict = decideFence(this.#memory, electorateOf(this.#layout).length, order, request)
    if (!verdict.accepted) {
      this.#log.warn({ order, ...request, reason: verdict.reason }, 'fence command refused')
      const { epoch, reason } = verdict
      return { status: 409, reply: { fenced: false, epoch, atNs: monotonicNs().toString(), reason } }
    }
    const atNs = this.#persist(verdict.memory)
    this.#log.info({ order, ...request }, 'fence command applied')
    return { status: 200, reply: { fenced: order === 'fence', epoch: request.epoch, atNs: atNs.toString() } }
  }

  clear(site: Region): void {
    this.#persist(clearFence(this.#memory, site))
    this.#log.info({ site }, 'fence cleared')
  }

  #persist(memory: FenceRecords): bigint {
    writeDurably(this.#file, JSON.stringify(memory))
    this.#memory = memory
    return this.#links.fence(fencedRegions(memory))
  }
}

/** Returns the caller's site, which the last octet of its address identifies in every subnet. */
export function callingSite(layout: Layout, remoteAddress: string): Site | undefined {
  return siteOfOctet(layout, Number(remoteAddress.split('.')[3]))
}

/** Creates a listener, which the caller binds to the WAN's address in one site. */
export function createFenceListener(options: {
  readonly layout: Layout
  readonly device: FenceDevice
  readonly links: Links
  readonly token: string
}): FastifyInstance {
  const { layout, device, links } = options
  const server = createControlListener(options.token, {
    tokenDescription: 'the bearer token `fence` of the secrets file',
  })
  server.addHook('onRequest', async (request, reply) => {
    const site = callingSite(layout, request.ip)
    const cut = site !== undefined && links.isControlCut(site)
    // Simulate a dropped request: send no response and leave the connection open.
    if (cut || device.breakage.failure === 'silent') reply.hijack()
    else if (device.breakage.failure === 'refuse') {
      await reply.code(503).send({ error: 'broken', reason: 'the fence device is out of order' })
    }
  })
  const answer = (order: 'fence' | 'unfence') => (request: FastifyRequest, reply: FastifyReply) => {
    const { status, reply: body } = device.execute(order, request.body)
    return reply.code(status).send(body)
  }
  server.post('/fence', answer('fence'))
  server.post('/unfence', answer('unfence'))
  return server
}
