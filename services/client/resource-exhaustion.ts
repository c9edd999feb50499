import type { AttemptOutcome } from '#runtime/attempt.ts'

/** Whether the client ran out of sockets or memory. Such a failure says nothing about the service. */
export function isClientExhausted({ sentNs, error }: Pick<AttemptOutcome, 'sentNs' | 'error'>): boolean {
  return sentNs === null && /\b(EMFILE|ENFILE|EADDRNOTAVAIL|ENOBUFS|ENOMEM)\b/.test(error ?? '')
}
