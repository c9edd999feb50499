import { messageOf } from './message-of.ts'
import { UserError } from './user-error.ts'

/** The server responded with an error status. */
export class CallRefused extends UserError {
  readonly status: number
  readonly body: unknown
  constructor(target: string, status: number, body: unknown) {
    super(`${target} returned ${status}: ${JSON.stringify(body)}`)
    this.name = 'CallRefused'
    this.status = status
    this.body = body
  }
}

/** The `reason` field of an error response if there is one, and otherwise the error's message. */
export function refusalReason(error: unknown): string {
  const { reason } = (error instanceof CallRefused ? (error.body ?? {}) : {}) as { readonly reason?: unknown }
  return typeof reason === 'string' ? reason : messageOf(error)
}
