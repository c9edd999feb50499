// Requests of a user who is moving to this data set, or has moved to another (docs/decisions/017).
import { setTimeout } from 'node:timers/promises'
import type { FastifyReply } from 'fastify'
import { misdirected } from '#protocol/order.ts'
import { notDone } from './write.ts'

/** What firedrill.is_at_home() raises. */
const [arriving, away] = ['FD001', 'FD002']
/** A move takes three commits. The gate waits 1 s for a read. */
const waitMs = 800
const pauseMs = 25

/** Answers by `answer`, once the user has arrived. If he has left: 421, with the name of his home. */
export async function atHome(reply: FastifyReply, answer: () => Promise<FastifyReply>): Promise<FastifyReply> {
  const endMs = performance.now() + waitMs
  for (;;) {
    try {
      return await answer()
    } catch (error) {
      const { code, detail, message } = error as Error & { code?: string; detail?: string }
      if (code === away) return reply.code(misdirected).send({ message, home: detail })
      if (code !== arriving) throw error
      if (performance.now() > endMs) notDone(error as Error)
      await setTimeout(pauseMs)
    }
  }
}
