// The gateway's routes for the fence device and the provisioner.
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import type { Layout } from '#schema/topology/layout.ts'
import { regionName } from '#schema/topology/sites.ts'
import { expectShape, expectSite } from '#util/malformed.ts'
import { fenceBreak } from '#services/shared/reference/fence.ts'
import { provisionerBreak } from '#services/shared/reference/provisioner.ts'
import type { FenceDevice } from './fence-device.ts'
import type { Provisioner } from './provisioner.ts'

const byNumber = z.object({ id: z.coerce.number().int() })
const nextJobQuery = z.object({ skip: z.string().default('') })
const bySite = z.object({ site: regionName })

export function addFenceRoutes(server: FastifyInstance, device: FenceDevice, layout: Layout): void {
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

export function addProvisionerRoutes(server: FastifyInstance, provisioner: Provisioner): void {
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
