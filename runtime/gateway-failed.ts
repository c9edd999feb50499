import { UserError } from './user-error.ts'

/** The response was missing, incomplete or invalid. The request may still have taken effect. */
export class GatewayFailed extends UserError {
  override readonly name = 'GatewayFailed'
}
