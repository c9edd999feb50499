// Handles requests for a user who is moving, or has moved, to another data set (docs/decisions/017).
import { setTimeout } from 'node:timers/promises'
import type { FastifyReply } from 'fastify'
import { misdirectedStatus } from '#services/shared/reference/order.ts'

/** SQLSTATE codes raised by firedrill.is_at_home(). */
const [moving, away, stopped] = ['FD001', 'FD002', 'FD003']
/** A move takes four commits. The gate waits 1 s for a read, and 2.5 s for a write. */
const waitMs = { read: 800, write: 2000 }
const pauseMs = 25
/** RFC 4918, 11.3. Not 503, which the gate would try again. */
const locked = 423

/** Runs the handler, retrying while the user is moving. Responds 423 on timeout, or 421 with the new home after a move. */
export async function withHomeCheck(reply: FastifyReply, handler: () => Promise<FastifyReply>): Promise<FastifyReply> {
  const endMs = performance.now() + waitMs[reply.request.method === 'GET' ? 'read' : 'write']
  for (;;) {
    try {
      return await handler()
    } catch (error) {
      const { code, detail, message } = error as Error & { code?: string; detail?: string }
      if (code === away) return reply.code(misdirectedStatus).send({ message, home: detail })
      if (code !== moving && code !== stopped) throw error
      if (code === stopped || performance.now() > endMs) return reply.code(locked).send({ message })
      await setTimeout(pauseMs)
    }
  }
}
