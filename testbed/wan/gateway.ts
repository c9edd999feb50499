// The gateway is the harness's out-of-band API: links, counters, ledger, locks, fence device, provisioner and tunnels.
import { timingSafeEqual } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { type Layout, sitesOf } from '#protocol/layout.ts'
import { provisionerBreak } from '#protocol/provisioner.ts'
import { regionName } from '#protocol/sites.ts'
import { fenceBreak, ledgerEntry, type LinkChange, linkRequest, renewRequest } from '#protocol/wan.ts'
import type { WanSnapshot } from '#protocol/wan-snapshot.ts'
import { monotonicNs } from '#runtime/clock.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import type { Log } from '#runtime/log.ts'
import { expectShape, expectSite, MalformedRequest } from '#runtime/malformed.ts'
import { addMetricsRoute } from '#runtime/metrics.ts'
import { handleConnect } from './connect.ts'
import type { FenceDevice } from './fence-device.ts'
import { addIntentRoutes } from './intents.ts'
import type { Ledger } from './ledger.ts'
import type { Links } from './links.ts'
import { addLockRoutes } from './locks.ts'
import { createWanMetrics } from './metrics.ts'
import { readCpuTimes } from './cpu-times.ts'
import type { Provisioner } from './provisioner.ts'

const byId = z.object({ id: z.string().min(1) })
const byNumber = z.object({ id: z.coerce.number().int() })
const nextJobQuery = z.object({ skip: z.string().default('') })
const bySite = z.object({ site: regionName })

export interface GatewayDependencies {
  readonly token: string
  readonly tokenFile: string
  readonly layout: Layout
  /** Addresses by host name, for CONNECT. */
  readonly hosts: ReadonlyMap<string, string>
  readonly links: Links
  readonly device: FenceDevice
  readonly provisioner: Provisioner
  readonly ledger: Ledger
  readonly locksFile: string
  readonly intentsFile: string
  readonly log: Log
}

function sameText(left: string, right: string): boolean {
  const [one, other] = [Buffer.from(left), Buffer.from(right)]
  return one.length === other.length && timingSafeEqual(one, other)
}

/** Rejects unknown sites, because cutting a nonexistent link would appear to succeed. @throws MalformedRequest */
function expectSites(layout: Layout, changes: readonly LinkChange[]): void {
  for (const [index, change] of changes.entries())
    for (const end of ['from', 'to'] as const)
      for (const [at, site] of change[end].entries()) expectSite(sitesOf(layout), `changes.${index}.${end}.${at}`, site)
}

function addLinkRoutes(server: FastifyInstance, { links, layout }: GatewayDependencies): void {
  server.get('/counters', () => links.counters())
  server.get('/links', () => links.state())
  server.post('/links', (request) => {
    const { changes } = expectShape(linkRequest, request.body)
    expectSites(layout, changes)
    return { atNs: links.change(changes).toString() }
  })
  server.delete('/links/:id', (request) => ({
    atNs: links.heal(expectShape(byId, request.params).id).toString(),
  }))
}

function addLedgerRoutes(server: FastifyInstance, { ledger, links, device, provisioner }: GatewayDependencies): void {
  server.get('/ledger', () => ledger.history())
  server.put('/ledger/:id', (request) => {
    const { id } = expectShape(byId, request.params)
    const entry = expectShape(ledgerEntry, request.body)
    if (entry.id !== id) throw new MalformedRequest(`field id: expected ${id} as in the path, found ${entry.id}`)
    ledger.put(entry)
    return entry
  })
  server.post('/ledger/:id/healing', (request) => {
    ledger.markHealing(expectShape(byId, request.params).id)
    return { entries: ledger.entries() }
  })
  server.post('/ledger/:id/renew', (request) => {
    const { id } = expectShape(byId, request.params)
    const { expiresInMs } = expectShape(renewRequest, request.body)
    const renewed = ledger.renew(id, monotonicNs() + BigInt(Math.round(expiresInMs * 1e6)))
    if (!renewed) return { renewed }
    links.renew(id, expiresInMs)
    for (const { breakage } of [device, provisioner]) breakage.renew(id, expiresInMs)
    return { renewed }
  })
  server.delete('/ledger/:id', (request) => {
    ledger.delete(expectShape(byId, request.params).id)
    return { entries: ledger.entries() }
  })
}

function addFenceRoutes(server: FastifyInstance, { device, layout }: GatewayDependencies): void {
  server.get('/fence', () => device.state())
  server.post('/fence/break', (request) => {
    const { mode, id, expiresInMs } = expectShape(fenceBreak, request.body)
    device.breakage.break(mode, id, expiresInMs)
    return device.state()
  })
  server.post('/fence/repair', () => {
    device.breakage.heal()
    return device.state()
  })
  server.delete('/fence/:site', (request) => {
    const { site } = expectShape(bySite, request.params)
    expectSite(layout.regions, 'site', site)
    device.clear(site)
    return device.state()
  })
}

function addProvisionerRoutes(server: FastifyInstance, { provisioner }: GatewayDependencies): void {
  server.get('/provisioner', () => provisioner.state())
  server.post('/provisioner/orders', (request, reply) => {
    const { status, body } = provisioner.submit('operator', request.body)
    return reply.code(status).send(body)
  })
  server.get('/provisioner/next', async (request, reply) => {
    const skipped = expectShape(nextJobQuery, request.query).skip.split(',').map(Number)
    return reply.send({ order: await provisioner.next(skipped) })
  })
  server.post('/provisioner/done/:id', (request) => {
    provisioner.done(expectShape(byNumber, request.params).id)
    return provisioner.state()
  })
  server.post('/provisioner/break', (request) => {
    const { failure, id, expiresInMs } = expectShape(provisionerBreak, request.body)
    provisioner.breakage.break(failure, id, expiresInMs)
    return provisioner.state()
  })
  server.post('/provisioner/repair', () => {
    provisioner.breakage.heal()
    return provisioner.state()
  })
}

function snapshotOf({ links, device, ledger, provisioner }: GatewayDependencies): WanSnapshot {
  return {
    wallMs: Date.now(),
    links: links.summary(),
    cut: links.cut(),
    fence: device.state(),
    ledger: ledger.history(),
    provisioner: provisioner.state(),
  }
}

/** Creates the listener, which the caller binds to the out-of-band address. */
export function createGateway(parts: GatewayDependencies): FastifyInstance {
  const tokenDescription = `the bearer token in ${parts.tokenFile} of this world's WAN container`
  const server = createControlListener(parts.token, { tokenDescription })
  // Accept an empty body with a JSON content type.
  server.addContentTypeParser('application/json', { parseAs: 'string' }, (_request, text, done) => {
    try {
      done(null, text === '' ? undefined : JSON.parse(String(text)))
    } catch (error) {
      done(new MalformedRequest(`body: expected JSON: ${(error as Error).message}`), undefined)
    }
  })
  addLinkRoutes(server, parts)
  server.get('/cpu-times', () => readCpuTimes())
  addLedgerRoutes(server, parts)
  addFenceRoutes(server, parts)
  addProvisionerRoutes(server, parts)
  addLockRoutes(server, parts.locksFile)
  addIntentRoutes(server, parts.intentsFile)
  server.get('/snapshot', () => snapshotOf(parts))
  const { links, device, ledger } = parts
  const metrics = createWanMetrics(parts.layout.regions, {
    counters: () => links.counters(),
    links: () => links.state(),
    fence: () => device.state(),
    ledger: () => ledger.entries(),
  })
  addMetricsRoute(server, metrics)
  server.server.on('connect', (request, client, head: Buffer) => {
    const authorized = sameText(request.headers['proxy-authorization'] ?? '', `Bearer ${parts.token}`)
    handleConnect({ request, client, head, authorized, tokenDescription, hosts: parts.hosts, log: parts.log })
  })
  return server
}
