// The fence device: fabric fencing, answered on the WAN's address in each site. What it accepts is on disk and in force before
// it answers. Chaos can break it.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { electorateOf, type Layout, siteOfOctet } from '#protocol/layout.ts'
import type { Region, Site } from '#protocol/sites.ts'
import { fenceRequest, type FenceBreak, type FenceReply, type FenceState } from '#protocol/wan.ts'
import { monotonicNs } from '#runtime/clock.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import type { Log } from '#runtime/log.ts'
import { Breakage } from './breakage.ts'
import { readJson, writeDurably } from './durable.ts'
import { clearFence, decideFence, fencedRegions, fenceMemory, type FenceMemory } from './fence.ts'
import type { Links } from './links.ts'
import { expectShape, expectSite } from '#runtime/malformed.ts'

export class FenceDevice {
  readonly breakage: Breakage<FenceBreak['mode']>
  readonly #layout: Pick<Layout, 'regions' | 'witness'>
  readonly #file: string
  readonly #links: Links
  readonly #log: Log
  #memory: FenceMemory

  constructor(layout: Pick<Layout, 'regions' | 'witness'>, file: string, links: Links, log: Log) {
    this.#layout = layout
    this.#file = file
    this.#links = links
    this.#log = log
    this.breakage = new Breakage('fence device', log)
    this.#memory = fenceMemory.parse(readJson(file) ?? [])
    links.fence(fencedRegions(this.#memory))
  }

  state(): FenceState {
    return { ...this.breakage.state(), dataSets: this.#memory }
  }

  order(order: 'fence' | 'unfence', body: unknown): { readonly status: 200 | 409; readonly reply: FenceReply } {
    const request = expectShape(fenceRequest, body)
    expectSite(this.#layout.regions, 'site', request.site)
    const verdict = decideFence(this.#memory, electorateOf(this.#layout).length, order, request)
    if (!verdict.accepted) {
      this.#log.warn({ order, ...request, reason: verdict.reason }, 'fence order refused')
      const { epoch, reason } = verdict
      return { status: 409, reply: { fenced: false, epoch, atNs: monotonicNs().toString(), reason } }
    }
    const atNs = this.#keep(verdict.memory)
    this.#log.info({ order, ...request }, 'fence order carried out')
    return { status: 200, reply: { fenced: order === 'fence', epoch: request.epoch, atNs: atNs.toString() } }
  }

  clear(site: Region): void {
    this.#keep(clearFence(this.#memory, site))
    this.#log.info({ site }, 'fence cleared')
  }

  #keep(memory: FenceMemory): bigint {
    writeDurably(this.#file, JSON.stringify(memory))
    this.#memory = memory
    return this.#links.fence(fencedRegions(memory))
  }
}

/** The site of whoever calls one of the WAN's addresses: every site's hosts have its block, wherever they are seen from. */
export function callingSite(layout: Layout, remoteAddress: string): Site | undefined {
  return siteOfOctet(layout, Number(remoteAddress.split('.')[3]))
}

/** One listener of the device; the caller gives it the WAN's address in a site. */
export function createFenceListener(options: {
  readonly layout: Layout
  readonly device: FenceDevice
  readonly links: Links
  readonly token: string
  readonly fencePath: 'in-band' | 'out-of-band'
}): FastifyInstance {
  const { layout, device, links, fencePath } = options
  const server = createControlListener(options.token, { whichToken: 'the bearer token `fence` of the secrets file' })
  server.addHook('onRequest', async (request, reply) => {
    const site = callingSite(layout, request.ip)
    const cut = fencePath === 'in-band' && site !== undefined && links.isControlCut(site)
    // As if the network had swallowed the request: no answer, and the connection stays open.
    if (cut || device.breakage.how === 'silent') reply.hijack()
    else if (device.breakage.how === 'refuse') {
      await reply.code(503).send({ error: 'broken', reason: 'the fence device is out of order' })
    }
  })
  const answer = (order: 'fence' | 'unfence') => (request: FastifyRequest, reply: FastifyReply) => {
    const { status, reply: body } = device.order(order, request.body)
    return reply.code(status).send(body)
  }
  server.post('/fence', answer('fence'))
  server.post('/unfence', answer('unfence'))
  return server
}
