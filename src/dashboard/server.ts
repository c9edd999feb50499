// The dashboard's HTTP server: the page, live state and actions. Every request must pass `checkAccess`.
import helmet, { type FastifyHelmetOptions } from '@fastify/helmet'
import fastify, { type FastifyError, type FastifyInstance, type FastifyReply } from 'fastify'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { readLiveDrill } from '#run/live/live-drill.ts'
import { stepRequest } from '#schema/world/interactive-drill.ts'
import { expectShape, MalformedRequest } from '#util/malformed.ts'
import { firedrill } from '#world/host/checkout.ts'
import { checkAccess, type AccessPolicy, reportPath } from './access.ts'
import { approvalRequest, approve, listOffers, sendStep } from './actions.ts'
import type { StateBroadcaster } from './live.ts'
import { pageSources, renderPage } from './page.ts'
import { Tickets } from './tickets.ts'
import type { WorldPoller } from './world-poller.ts'

const bodyLimitBytes = 64 * 1024

const nothing = ["'none'"]
const denyAll = { defaultSrc: nothing, baseUri: nothing, formAction: nothing, frameAncestors: nothing }
const defaultHeaders: FastifyHelmetOptions = {
  contentSecurityPolicy: { useDefaults: false, directives: denyAll },
  xFrameOptions: { action: 'deny' },
  // The server uses plain HTTP on the loopback address.
  strictTransportSecurity: false,
}
const pageHeaders: FastifyHelmetOptions = {
  contentSecurityPolicy: {
    useDefaults: false,
    directives: { ...denyAll, ...pageSources, imgSrc: ['data:'], connectSrc: ["'self'"] },
  },
}
const inline = ["'unsafe-inline'"]
/** Reports need inline styles and scripts. The sandbox gives them an opaque origin, so they cannot call this server. */
const reportHeaders: FastifyHelmetOptions = {
  contentSecurityPolicy: {
    useDefaults: false,
    directives: { ...denyAll, scriptSrc: inline, styleSrc: inline, imgSrc: ['data:'], sandbox: ['allow-scripts'] },
  },
}

export interface ServerDependencies {
  readonly poller: WorldPoller
  readonly live: StateBroadcaster
  /** A function, because the port is unknown until the server listens. */
  readonly credentials: () => Pick<AccessPolicy, 'port' | 'token'>
}

export async function createDashboardServer(parts: ServerDependencies): Promise<FastifyInstance> {
  const server = fastify({ logger: false, bodyLimit: bodyLimitBytes, forceCloseConnections: true })
  const tickets = new Tickets(() => performance.now())
  // Registered before the access check, so that rejected requests also get the security headers.
  await server.register(helmet, defaultHeaders)
  addAccessCheck(server, parts.poller, () => ({
    ...parts.credentials(),
    takeTicket: (ticket) => tickets.redeem(ticket),
  }))
  addPages(server, parts)
  addReport(server, tickets, parts.poller)
  addActions(server, parts.poller)
  server.setNotFoundHandler((incoming, reply) =>
    reply.code(404).send({ reason: `no route for ${incoming.method} ${incoming.url}` }),
  )
  server.setErrorHandler<FastifyError>((error, _incoming, reply) => sendError(error, reply))
  return server
}

function addAccessCheck(server: FastifyInstance, poller: WorldPoller, policy: () => AccessPolicy): void {
  server.addHook('onRequest', async (incoming, reply) => {
    // Set on the raw response, because the live stream bypasses Fastify's reply object.
    reply.raw.setHeader('cache-control', 'no-store')
    const access = checkAccess({ method: incoming.method, url: incoming.url, headers: incoming.headers }, policy())
    if (access.allowed) return undefined
    // The report's tab was reloaded with its used ticket. The page gets a new one, if that tab has the token.
    if (incoming.url.startsWith(`${reportPath}?ticket=`)) return reply.redirect('/?report')
    const command = `${firedrill} status --dashboard --world ${poller.observed.world}`
    const hint = `paste the URL that ${command} prints into the address bar`
    return reply.code(403).type('text/plain; charset=utf-8').send(`403: ${access.reason}; ${hint}\n`)
  })
}

function addPages(server: FastifyInstance, { poller, live }: ServerDependencies): void {
  server.get('/', { helmet: pageHeaders }, (_incoming, reply) =>
    reply.type('text/html; charset=utf-8').send(renderPage()),
  )
  server.get('/api/live', (_incoming, reply) => {
    reply.hijack()
    reply.raw.writeHead(200, { 'content-type': 'application/x-ndjson; charset=utf-8' })
    live.add(reply.raw, () => poller.removeViewer())
    poller.addViewer()
  })
}

function addReport(server: FastifyInstance, tickets: Tickets, poller: WorldPoller): void {
  server.post('/api/report-ticket', () => ({ done: `${reportPath}?ticket=${tickets.issue()}` }))
  server.get(reportPath, { helmet: reportHeaders }, async (_incoming, reply) => {
    const drill = await readLiveDrill(poller.observed.world)
    const report = drill === null ? null : await readFile(join(drill.folder, 'report.html')).catch(() => null)
    if (report === null) return reply.code(404).type('text/plain').send('the last drill has no report yet\n')
    return reply.type('text/html; charset=utf-8').send(report)
  })
}

function addActions(server: FastifyInstance, { observed }: WorldPoller): void {
  server.get('/api/offers', async ({ query }) => ({
    offers: await listOffers(observed, expectShape(z.object({ subject: z.string() }), query).subject),
  }))
  server.post('/api/steps', async ({ body }) => ({
    done: await sendStep(observed.world, expectShape(stepRequest, body)),
  }))
  server.post('/api/approval', async ({ body }) => ({
    done: await approve(observed.world, expectShape(approvalRequest, body)),
  }))
}

/** Responds with 409 if the state of the world or the drill prevents the action. */
function sendError(error: FastifyError, reply: FastifyReply): FastifyReply {
  const status = error.statusCode ?? (error instanceof MalformedRequest ? 400 : 409)
  return reply.code(status).send({ reason: error.message })
}
