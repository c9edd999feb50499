// The timestamp format of the hybrid logical clock (src/util/hybrid-clock.ts).
import { z } from 'zod'

/** 12 hexadecimal digits of wall milliseconds, then 4 of a counter: stamps sort as text. */
export const hybridStamp = z.string().regex(/^[0-9a-f]{16}$/)
export type HybridStamp = z.infer<typeof hybridStamp>

/** The header that carries the timestamp in control requests and responses. */
export const hybridHeader = 'firedrill-hybrid-stamp'
