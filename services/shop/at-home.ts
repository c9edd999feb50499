// Requests of a user who is moving, or has moved to another data set (docs/decisions/017).
import { setTimeout } from 'node:timers/promises'
import type { FastifyReply } from 'fastify'
import { misdirected } from '#protocol/order.ts'

/** What firedrill.is_at_home() raises. */
const [moving, away, stopped] = ['FD001', 'FD002', 'FD003']
/** A move takes four commits. The gate waits 1 s for a read, and 2.5 s for a write. */
const waitMs = { read: 800, write: 2000 }
const pauseMs = 25
/** RFC 4918, 11.3. Not 503, which the gate would try again. */
const locked = 423

/** Answers by `answer`, once no move is under way; with 423 if that takes too long. If the user has left: 421, with the name of his home. */
export async function atHome(reply: FastifyReply, answer: () => Promise<FastifyReply>): Promise<FastifyReply> {
  const endMs = performance.now() + waitMs[reply.request.method === 'GET' ? 'read' : 'write']
  for (;;) {
    try {
      return await answer()
    } catch (error) {
      const { code, detail, message } = error as Error & { code?: string; detail?: string }
      if (code === away) return reply.code(misdirected).send({ message, home: detail })
      if (code !== moving && code !== stopped) throw error
      if (code === stopped || performance.now() > endMs) return reply.code(locked).send({ message })
      await setTimeout(pauseMs)
    }
  }
}
