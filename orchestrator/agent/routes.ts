// The agent's control API. The schemas are in services/shared/reference/agent.ts.
import type { FastifyInstance } from 'fastify'
import type { z } from 'zod'
import {
  type AgentStatus,
  anyAgentCommand,
  awaitLsnRequest,
  confirmRequest,
  followRequest,
  markOriginalRequest,
  promiseRequest,
  promoteRequest,
  restoreRequest,
  timelineNotice,
} from '#services/shared/reference/agent.ts'
import type { Region } from '#schema/topology/sites.ts'
import { createControlListener } from '#util/control-listener.ts'
import { addEventsRoute, type EventLog } from '#util/event-log.ts'
import type { Log } from '#util/log.ts'
import { expectShape, expectSite } from '#util/malformed.ts'
import { expectDataSet } from '#services/shared/reference/expect-data-set.ts'
import { listTails, readTail } from './lost-tail.ts'
import type { Node } from './node.ts'
import { type Cluster, paths } from './paths.ts'
import { Refused, Superseded } from './core/refused.ts'
import { readDiskSpace } from './disk-space.ts'

export type RouteOptions = {
  token: string
  dataSet: string
  regions: readonly Region[]
  cluster: Cluster
  node: Node
  events: EventLog
  status: () => Promise<AgentStatus>
  log: Log
}

export function createRoutes(options: RouteOptions): FastifyInstance {
  const { cluster, node, events, status, log } = options
  const server = createControlListener(options.token, {
    onError: (error) => log.error({ err: error }, 'a command failed'),
  })

  const addCommand = <Shape extends z.ZodType>(
    path: string,
    shape: Shape,
    success: number,
    execute: (request: z.infer<Shape>) => Promise<object>,
  ): void => {
    server.post(path, async (incoming, reply) => {
      const { dataSet, ...fields } = expectShape(anyAgentCommand, incoming.body)
      expectDataSet(options.dataSet, dataSet)
      const request = expectShape(shape, fields)
      try {
        const answer = await execute(request)
        return await reply.code(success).send(answer)
      } catch (error) {
        if (!(error instanceof Refused || error instanceof Superseded)) throw error
        log.info({ path, body: request, reason: error.message }, 'refused')
        return reply.code(409).send({ refused: true, promised: node.view().persisted.promised, reason: error.message })
      }
    })
  }
  addCommand('/promise', promiseRequest, 200, async ({ epoch }) => node.promise(epoch))
  addCommand('/original', markOriginalRequest, 200, async ({ disk }) => node.markOriginal(disk))
  addCommand('/promote', promoteRequest, 200, async ({ commit, ...request }) => node.promote(request, commit))
  addCommand('/confirm', confirmRequest, 200, async (request) => node.confirm(request))
  addCommand('/follow', followRequest, 202, async (request) => {
    expectSite(options.regions, 'primary', request.primary)
    return node.follow({ ...request, ahead: request.ahead === true })
  })
  addCommand('/restore', restoreRequest, 202, async (request) => node.restore(request))
  addCommand('/reach', awaitLsnRequest, 200, async ({ lsn, withinMs }) => ({
    reached: await node.reach(lsn, withinMs),
  }))
  addCommand('/timeline', timelineNotice, 200, async (notice) => node.timelines.receive(notice))

  server.get('/status', () => status())
  server.get('/disk', async () => await readDiskSpace(paths.volume))
  addEventsRoute(server, events)
  server.get('/exports', async () => ({ exports: await listTails(cluster) }))
  server.get<{ Params: { name: string } }>('/exports/:name', async (incoming, reply) => {
    const tail = await readTail(cluster, incoming.params.name)
    return (
      tail ??
      reply
        .code(404)
        .send({ error: 'not found', reason: `no export is named ${incoming.params.name}; GET /exports lists them` })
    )
  })
  return server
}
