// The controller's HTTP API (services/shared/reference/controller.ts).
import type { FastifyInstance, FastifyReply } from 'fastify'
import {
  controllerStatus,
  failoverRequest,
  type MoveReply,
  restoreTimeoutMs,
  switchoverRequest,
} from '#services/shared/reference/controller.ts'
import { createControlListener } from '#util/control-listener.ts'
import { addEventsRoute, type EventLog } from '#util/event-log.ts'
import { expectShape, expectSite } from '#util/malformed.ts'
import { expectDataSet } from '#services/shared/reference/expect-data-set.ts'
import type { Settings } from './core/settings.ts'
import type { Controller } from './controller.ts'

const moveTimeoutMs = 30_000

export interface ServerOptions {
  readonly settings: Settings
  readonly token: string
  readonly controller: Pick<Controller, 'status' | 'runCommand'>
  readonly events: EventLog
}

export function createServer(options: ServerOptions): FastifyInstance {
  const { settings, controller, events } = options
  const server = createControlListener(options.token)
  server.get('/status', () => controllerStatus.parse(controller.status()))
  addEventsRoute(server, events)
  server.post('/switchover', async (request, reply) => {
    const { dataSet, to, force } = expectShape(switchoverRequest, request.body)
    expectDataSet(settings.dataSet, dataSet)
    // The target's controller does the work, so that the last steps are local to it.
    expectSite([settings.region], 'to', to)
    return answer(reply, await controller.runCommand({ kind: 'switchover', to, force }, moveTimeoutMs))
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
        restore ? restoreTimeoutMs : moveTimeoutMs,
      ),
    )
  })
  return server
}

function answer(reply: FastifyReply, body: MoveReply): FastifyReply {
  return reply.code(body.outcome === 'completed' ? 200 : 409).send(body)
}
