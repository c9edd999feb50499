// What controllers and the harness may ask of a gate: permits, write regions, drains, events, and how the bus stands.
import type { FastifyInstance, FastifyReply } from 'fastify'
import type { BusReply } from '#protocol/bus.ts'
import {
  drainRequest,
  leaveRequest,
  permit,
  writeRegion,
  type Permit,
  type PermitRequest,
  type WriteRegion,
} from '#protocol/permit.ts'
import type { Region } from '#protocol/sites.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import { addEventsRoute, type EventLog } from '#runtime/event-log.ts'
import { expectShape, expectSite } from '#runtime/malformed.ts'
import type { DrainRequest } from './core/drain.ts'

/** What the listener needs of the gate. Both that take something are false if a higher epoch is known, or if it isn't meant for this region. */
export interface ControlDuties {
  requestPermit(): PermitRequest
  takePermit(permit: Permit): boolean
  takeWriteRegion(writeRegion: WriteRegion): boolean
  /** Null: refused. Resolves when no write is on its way to the WAL any more. */
  drain(request: DrainRequest): Promise<{ inFlight: number; lsn: string; atNs: string } | null>
  undrain(): void
  leave(forMs: number): void
  epoch(): number
  bus(): Promise<BusReply>
  readonly events: EventLog
  /** Of the world: a write is forwarded to no other. */
  readonly regions: readonly Region[]
}

export function createGateControl(token: string, duties: ControlDuties): FastifyInstance {
  const control = createControlListener(token)
  const refuse = (reply: FastifyReply, seen: number): FastifyReply =>
    reply.code(409).send({
      error: 'refused',
      reason: `expected epoch ${duties.epoch()} or above, meant for this region, saw epoch ${seen}`,
      epoch: duties.epoch(),
    })
  control.post('/permit-request', () => duties.requestPermit())
  control.put('/permit', async (incoming, reply) => {
    const body = expectShape(permit, incoming.body)
    return duties.takePermit(body) ? duties.requestPermit() : refuse(reply, body.epoch)
  })
  control.put('/write-region', async (incoming, reply) => {
    const body = expectShape(writeRegion, incoming.body)
    expectSite(duties.regions, 'region', body.region)
    return duties.takeWriteRegion(body) ? body : refuse(reply, body.epoch)
  })
  control.post('/drain', async (incoming, reply) => {
    const body = expectShape(drainRequest, incoming.body)
    expectSite(duties.regions, 'forwardTo', body.forwardTo)
    try {
      const drained = await duties.drain(body)
      return drained === null ? refuse(reply, body.epoch) : { drained: true, ...drained }
    } catch (error) {
      return reply.code(503).send({ error: 'not-drained', reason: (error as Error).message })
    }
  })
  control.delete('/drain', async () => {
    duties.undrain()
    return { drained: false }
  })
  control.post('/leave', (incoming) => {
    const body = expectShape(leaveRequest, incoming.body)
    duties.leave(body.forMs)
    return body
  })
  control.get('/bus', async () => await duties.bus())
  addEventsRoute(control, duties.events)
  return control
}
