// Stores intents (services/shared/reference/intents.ts). Every change is persisted before it is acknowledged.
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { abandonRequest, type Intent, intentsReply, scaling } from '#services/shared/reference/intents.ts'
import { ConditionVariable } from '#util/condition-variable.ts'
import { expectShape } from '#util/malformed.ts'
import { readJson, writeDurably } from '#containers/wan/durable.ts'
import { repeat } from '#util/repeat.ts'

/** Generous, because a region that stays at full size harms no client. */
const leaseS = 10

const listQuery = z.object({ waitMs: z.coerce.number().default(0) })
type ById = { Params: { id: string } }

export function addIntentRoutes(server: FastifyInstance, file: string): void {
  let intents: readonly Intent[] = intentsReply.parse(readJson(file) ?? [])
  const secondsSinceRenewal = new Map<string, number>()
  const changed = new ConditionVariable()

  function persist(next: readonly Intent[]): readonly Intent[] {
    writeDurably(file, JSON.stringify(next))
    intents = next
    changed.wake()
    return intents
  }
  const abandon = (id: string, reason: string): readonly Intent[] =>
    persist(intents.map((intent) => (intent.id === id ? { ...intent, abandoned: reason } : intent)))

  // Counting ticks instead of reading a clock keeps leases from aging while the WAN is paused or stopped.
  repeat({ everyMs: 1000, unref: true }, () => {
    for (const { id } of intents.filter(({ abandoned }) => abandoned === null)) {
      const ageS = (secondsSinceRenewal.get(id) ?? 0) + 1
      secondsSinceRenewal.set(id, ageS)
      if (ageS > leaseS) abandon(id, 'its command stopped responding')
    }
  })

  server.get('/intents', async (request, reply) => {
    const { waitMs } = expectShape(listQuery, request.query)
    await changed.until(() => intents.some(({ abandoned }) => abandoned !== null), waitMs)
    return reply.send(intents)
  })
  server.put<ById>('/intents/:id', ({ params: { id }, body }) =>
    persist([...intents, { ...expectShape(scaling, body), id, abandoned: null }]),
  )
  server.post<ById>('/intents/:id/renew', ({ params: { id } }) => {
    secondsSinceRenewal.delete(id)
    return intents
  })
  server.post<ById>('/intents/:id/abandon', ({ params: { id }, body }) =>
    abandon(id, expectShape(abandonRequest, body).reason),
  )
  server.delete<ById>('/intents/:id', ({ params: { id } }) => {
    secondsSinceRenewal.delete(id)
    return persist(intents.filter((intent) => intent.id !== id))
  })
}
