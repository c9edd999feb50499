import { CallRefused, messageOf } from '#util/errors.ts'
/** The `reason` field of an error response if there is one, and otherwise the error's message. */
export function refusalReason(error: unknown): string {
  const { reason } = (error instanceof CallRefused ? (error.body ?? {}) : {}) as { readonly reason?: unknown }
  return typeof reason === 'string' ? reason : messageOf(error)
}
