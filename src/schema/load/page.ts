// The recorded form of an app's response. `src/judge/measure/pages/compare.ts` interprets it.
import { z } from 'zod'

/** Stands for a key that firedrill wrote. */
export const keyMark = '{key}'
/**
 * Stands for a word that may be personal or secret, or that varies: a number, a token or an address. After the mark of
 * a plain number come the digits of a keyed digest, which show only whether two numbers of one drill are equal.
 */
export const valueMark = '#'
/** The number of blocks that are recorded of one response. */
export const maxBlocks = 600

/** The texts are redacted and masked, but untrusted. */
export const pageFacts = z.object({
  /** The status of the last redirect's target. Null without a response. */
  status: z.int().nullable(),
  /** Set if a request of the workload does not meet its conditions. */
  isRejected: z.boolean().optional(),
  isRedirected: z.boolean().optional(),
  asksForPassword: z.boolean().optional(),
  /** The length of the body. */
  length: z.int().optional(),
  /** Set if the body was too long to read. */
  isOversized: z.boolean().optional(),
  /** The text without navigation, in the order of the page. Absent for an image or another binary file. */
  blocks: z.array(z.string()).readonly().optional(),
  /** The blocks that identify the page: its main headings, or else its title. For JSON, they are its keys. */
  headings: z.array(z.string()).readonly().optional(),
})
export type PageFacts = z.infer<typeof pageFacts>

/** The template of a block, in which all numbers are equal. */
export const withoutDigests = (block: string): string => block.replaceAll(/\d+/g, '')
