// The controller's HTTP API (services/shared/reference/controller.ts).
import type { FastifyInstance, FastifyReply } from 'fastify'
import {
  controllerStatus,
  failbackRequest,
  failoverRequest,
  moveReply,
  type MoveReply,
  restoreTimeoutMs,
  switchoverRequest,
} from '#services/shared/reference/controller.ts'
import type { Region } from '#schema/topology/sites.ts'
import { CallRefused, messageOf } from '#util/errors.ts'
import { createControlListener } from '#util/control-listener.ts'
import { addEventsRoute, type EventLog } from '#util/event-log.ts'
import { call } from '#util/http.ts'
import { expectShape, expectSite } from '#util/malformed.ts'
import { addMetricsRoute } from '#util/metrics.ts'
import { expectDataSet } from '#services/shared/reference/expect-data-set.ts'
import type { Settings } from './core/settings.ts'
import type { Controller } from './controller.ts'

const moveTimeoutMs = 30_000

export interface ServerOptions {
  readonly settings: Settings
  readonly token: string
  /** Control port of this data set's controllers. */
  readonly port: number
  readonly controller: Pick<Controller, 'status' | 'runCommand' | 'metrics'>
  readonly events: EventLog
}

export function createServer(options: ServerOptions): FastifyInstance {
  const { settings, controller, events } = options
  const server = createControlListener(options.token)
  server.get('/status', () => controllerStatus.parse(controller.status()))
  addMetricsRoute(server, controller.metrics)
  addEventsRoute(server, events)
  server.post('/switchover', async (request, reply) => {
    const body = expectShape(switchoverRequest, request.body)
    return switchOver(options, reply, body)
  })
  server.post('/failback', async (request, reply) => {
    const body = expectShape(failbackRequest, request.body)
    return switchOver(options, reply, { ...body, to: settings.home })
  })
  server.post('/failover', async (request, reply) => {
    const body = expectShape(failoverRequest, request.body)
    expectDataSet(settings.dataSet, body.dataSet)
    const { to, acceptDataLoss, restore } = body
    if (to !== undefined) expectSite(settings.regions, 'to', to)
    return answer(
      reply,
      await controller.runCommand(
        { kind: 'failover', to: to ?? null, acceptDataLoss, restore },
        restore === undefined ? moveTimeoutMs : restoreTimeoutMs,
      ),
    )
  })
  return server
}

/** The target's controller does the work, so that the last steps are local to it. */
async function switchOver(
  options: ServerOptions,
  reply: FastifyReply,
  { dataSet, to, force }: { dataSet: string; to: Region; force: boolean },
): Promise<FastifyReply> {
  expectDataSet(options.settings.dataSet, dataSet)
  expectSite(options.settings.regions, 'to', to)
  if (to === options.settings.region)
    return answer(reply, await options.controller.runCommand({ kind: 'switchover', to, force }, moveTimeoutMs))
  try {
    const forwarded = await call({
      method: 'POST',
      authority: `controller.${to}:${options.port}`,
      path: '/switchover',
      token: options.token,
      body: { dataSet, to, force },
      reply: moveReply,
      timeoutMs: moveTimeoutMs,
    })
    return await answer(reply, forwarded)
  } catch (error) {
    if (error instanceof CallRefused) return reply.code(error.status).send(error.body)
    const record = options.controller.status().epoch
    const why = messageOf(error)
    const reason = `the controller of ${to}, which runs the switchover, did not respond (${why}); see its GET /events`
    return answer(reply, { outcome: 'failed', epoch: record?.epoch ?? 0, primary: record?.primary ?? null, reason })
  }
}

function answer(reply: FastifyReply, body: MoveReply): FastifyReply {
  return reply.code(body.outcome === 'completed' ? 200 : 409).send(body)
}
