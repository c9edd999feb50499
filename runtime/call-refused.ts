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
