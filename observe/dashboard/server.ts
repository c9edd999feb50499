// The dashboard's HTTP server: its pages, its live state, and its acts. Every request passes `judgeAccess` first.
import helmet, { type FastifyHelmetOptions } from '@fastify/helmet'
import fastify, { type FastifyError, type FastifyInstance, type FastifyReply } from 'fastify'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { readLiveDrill } from '#drill/live-drill.ts'
import { judgeAccess, type Own, reportPath } from './access.ts'
import { ActRefused, approvalRequest, drillRequest, moveRequest, type Acts } from './acts.ts'
import { type Asset, loadAssets } from './assets.ts'
import { runbookCatalogue } from './catalogue.ts'
import { faultForms } from './fault-form.ts'
import type { Live } from './live.ts'
import type { DashboardState } from './model/state.ts'
import { Tickets } from './tickets.ts'
import type { Watch } from './watch.ts'

const bodyLimitBytes = 64 * 1024
const onlyOwn = ["'self'"]
const nothing = ["'none'"]
const shut = { defaultSrc: nothing, baseUri: nothing, formAction: nothing, frameAncestors: nothing }
const onEach: FastifyHelmetOptions = {
  contentSecurityPolicy: {
    useDefaults: false,
    directives: { ...shut, scriptSrc: onlyOwn, styleSrc: onlyOwn, imgSrc: [...onlyOwn, 'data:'], connectSrc: onlyOwn },
  },
  xFrameOptions: { action: 'deny' },
  // There is no TLS on this machine's own address.
  strictTransportSecurity: false,
}
const inside = ["'unsafe-inline'"]
/** A report has its style inside; in a sandbox it is nobody's origin, so that it can ask this server for nothing. */
const onReport: FastifyHelmetOptions = {
  contentSecurityPolicy: {
    useDefaults: false,
    directives: { ...shut, scriptSrc: inside, styleSrc: inside, imgSrc: ['data:'], sandbox: ['allow-scripts'] },
  },
}

export interface ServerParts {
  readonly watch: Watch
  readonly acts: Acts
  readonly live: Live
  readonly state: () => DashboardState
  /** The world for Prometheus. */
  readonly metrics: () => Promise<string>
  /** Known once it listens. */
  readonly own: () => Pick<Own, 'port' | 'token'>
}

export async function createDashboardServer(parts: ServerParts): Promise<FastifyInstance> {
  const server = fastify({ logger: false, bodyLimit: bodyLimitBytes, forceCloseConnections: true })
  const assets = await loadAssets()
  const tickets = new Tickets(() => performance.now())
  const pages = new Set(assets.keys())
  // Before the guard: what is refused has its headers too.
  await server.register(helmet, onEach)
  guardAll(server, () => ({ ...parts.own(), pages, takeTicket: (ticket) => tickets.take(ticket) }))
  addPages(server, assets, parts)
  addReport(server, tickets, parts.watch)
  addActs(server, parts.acts)
  server.setNotFoundHandler((incoming, reply) =>
    reply.code(404).send({ reason: `nothing is at ${incoming.method} ${incoming.url}` }),
  )
  server.setErrorHandler<FastifyError>((error, _incoming, reply) => answerError(error, reply))
  return server
}

function guardAll(server: FastifyInstance, own: () => Own): void {
  server.addHook('onRequest', async (incoming, reply) => {
    // On the raw reply, as helmet's are: the live stream goes by no other.
    reply.raw.setHeader('cache-control', 'no-store')
    const access = judgeAccess({ method: incoming.method, url: incoming.url, headers: incoming.headers }, own())
    if (access.allowed) return
    const hint = 'open the address that ./firedrill dashboard prints, typed or pasted, not followed from another page'
    await reply.code(403).type('text/plain; charset=utf-8').send(`403: ${access.reason}; ${hint}\n`)
  })
}

function addPages(
  server: FastifyInstance,
  assets: ReadonlyMap<string, Asset>,
  { watch, live, state, metrics }: ServerParts,
): void {
  for (const [path, { type, body }] of assets) server.get(path, (_incoming, reply) => reply.type(type).send(body))
  server.get('/api/state', () => state())
  server.get('/metrics', async (_incoming, reply) => {
    const { Registry } = await import('prom-client')
    return reply.type(Registry.PROMETHEUS_CONTENT_TYPE).send(await metrics())
  })
  server.get('/api/catalogue', async () => ({
    runbooks: await runbookCatalogue(watch.observed.topology),
    faults: faultForms(watch.observed.topology),
  }))
  server.get('/api/live', (_incoming, reply) => {
    reply.hijack()
    reply.raw.writeHead(200, { 'content-type': 'text/event-stream; charset=utf-8' })
    live.add(reply.raw, () => watch.removeViewer())
    watch.addViewer()
  })
}

function addReport(server: FastifyInstance, tickets: Tickets, watch: Watch): void {
  server.post('/api/report-ticket', () => ({ done: `${reportPath}?ticket=${tickets.draw()}` }))
  server.get(reportPath, { helmet: onReport }, async (_incoming, reply) => {
    const drill = await readLiveDrill(watch.observed.world)
    const report = drill === null ? null : await readFile(join(drill.folder, 'report.html')).catch(() => null)
    if (report === null) return reply.code(404).type('text/plain').send('the last drill has no report yet\n')
    return reply.type('text/html; charset=utf-8').send(report)
  })
}

function addActs(server: FastifyInstance, acts: Acts): void {
  const faultValues = z.record(z.string(), z.string())
  const did = async (work: Promise<string>): Promise<{ readonly done: string }> => ({ done: await work })
  server.post('/api/faults', (incoming) => did(acts.inject(take(faultValues, incoming.body))))
  server.delete<{ Params: { id: string } }>('/api/faults/:id', (incoming) => did(acts.heal(incoming.params.id)))
  server.post('/api/heal', () => did(acts.healAll()))
  server.post('/api/moves', (incoming) => did(acts.move(take(moveRequest, incoming.body))))
  server.post('/api/drills', (incoming) => did(acts.startDrill(take(drillRequest, incoming.body))))
  server.post('/api/approval', (incoming) => did(acts.approve(take(approvalRequest, incoming.body))))
}

/** @throws ActRefused that names the fields */
function take<Shape extends z.ZodType>(shape: Shape, body: unknown): z.infer<Shape> {
  const parsed = shape.safeParse(body)
  if (parsed.success) return parsed.data
  throw new ActRefused(
    'the request is malformed',
    parsed.error.issues.map((issue) => ({ field: issue.path.join('.'), message: issue.message })),
  )
}

/** 422: fields have to change; 409: the world, or somebody at work on it, said no. */
function answerError(error: FastifyError | Error, reply: FastifyReply): FastifyReply {
  const problems = error instanceof ActRefused ? error.problems : []
  const own = 'statusCode' in error && error.statusCode !== undefined ? error.statusCode : null
  const status = own ?? (problems.length > 0 ? 422 : 409)
  return reply.code(status).send({ reason: error.message, problems })
}
