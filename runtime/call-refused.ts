// What a control call ends with when it was received and refused.
import { messageOf } from './message-of.ts'
import { ToldError } from './told-error.ts'

/** The other side answered, but not with success. */
export class CallRefused extends ToldError {
  readonly status: number
  readonly body: unknown
  constructor(target: string, status: number, body: unknown) {
    super(`${target} answered ${status}: ${JSON.stringify(body)}`)
    this.name = 'CallRefused'
    this.status = status
    this.body = body
  }
}

/** The `reason` in the body of a refusal; of any other error its message. */
export function reasonGiven(error: unknown): string {
  const { reason } = (error instanceof CallRefused ? (error.body ?? {}) : {}) as { readonly reason?: unknown }
  return typeof reason === 'string' ? reason : messageOf(error)
}
