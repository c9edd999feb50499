// Monotonic timestamps are encoded as strings because they can exceed the precision of a JSON number.
import { z } from 'zod'

export const nanoseconds = z.string().regex(/^\d+$/, 'expected nanoseconds')
/** Accepts negative values, so that the measurement code can report a corrupt record instead of failing to parse it. */
export const signedNanoseconds = z.string().regex(/^-?\d+$/, 'expected nanoseconds')
