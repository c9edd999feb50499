// The gate's control API for controllers and the harness: permits, write region, drains, events and event bus status.
import type { FastifyInstance, FastifyReply } from 'fastify'
import type { BusReply } from '#services/shared/reference/bus.ts'
import {
  checkRequest,
  drainRequest,
  leaveRequest,
  permit,
  undrainRequest,
  writeRegion,
  type Permit,
  type PermitRequest,
  type WriteRegion,
} from '#services/shared/reference/permit.ts'
import type { Region } from '#schema/topology/sites.ts'
import { createControlListener } from '#util/control-listener.ts'
import { addEventsRoute, type EventLog } from '#util/event-log.ts'
import { expectShape, expectSite } from '#util/malformed.ts'
import type { DrainRequest } from './core/drain.ts'

/** Gate operations behind the control API. The `take` methods return false for a stale epoch or a wrong recipient. */
export interface ControlHandlers {
  requestPermit(): PermitRequest
  takePermit(permit: Permit): boolean
  takeWriteRegion(writeRegion: WriteRegion): boolean
  /** Resolves when all in-flight writes have reached the WAL, or with null if the drain is refused. */
  drain(request: DrainRequest): Promise<{ inFlight: number; lsn: string; atNs: string } | null>
  undrain(epoch: number): void
  check(to: Region): Promise<string | null>
  leave(forMs: number): void
  epoch(): number
  bus(): Promise<BusReply>
  readonly events: EventLog
  /** Regions to which writes may be forwarded. */
  readonly regions: readonly Region[]
}

export function createGateControl(token: string, handlers: ControlHandlers): FastifyInstance {
  const control = createControlListener(token)
  const refuse = (reply: FastifyReply, epoch: number): FastifyReply =>
    reply.code(409).send({
      error: 'refused',
      reason: `the request for epoch ${epoch} is stale or not addressed to this gate; the current epoch is ${handlers.epoch()}`,
      epoch: handlers.epoch(),
    })
  control.post('/permit-request', () => handlers.requestPermit())
  control.put('/permit', async (incoming, reply) => {
    const body = expectShape(permit, incoming.body)
    return handlers.takePermit(body) ? handlers.requestPermit() : refuse(reply, body.epoch)
  })
  control.put('/write-region', async (incoming, reply) => {
    const body = expectShape(writeRegion, incoming.body)
    expectSite(handlers.regions, 'region', body.region)
    return handlers.takeWriteRegion(body) ? body : refuse(reply, body.epoch)
  })
  control.post('/drain', async (incoming, reply) => {
    const body = expectShape(drainRequest, incoming.body)
    expectSite(handlers.regions, 'forwardTo', body.forwardTo)
    try {
      const drained = await handlers.drain(body)
      return drained === null ? refuse(reply, body.epoch) : { drained: true, ...drained }
    } catch (error) {
      return reply.code(503).send({ error: 'not-drained', reason: (error as Error).message })
    }
  })
  control.post('/check', async (incoming, reply) => {
    const { to } = expectShape(checkRequest, incoming.body)
    expectSite(handlers.regions, 'to', to)
    return reply.send({ problem: await handlers.check(to) })
  })
  control.delete('/drain', (incoming) => {
    handlers.undrain(expectShape(undrainRequest, incoming.body).epoch)
    return { drained: false }
  })
  control.post('/leave', (incoming) => {
    const body = expectShape(leaveRequest, incoming.body)
    handlers.leave(body.forMs)
    return body
  })
  control.get('/bus', async () => await handlers.bus())
  addEventsRoute(control, handlers.events)
  return control
}
