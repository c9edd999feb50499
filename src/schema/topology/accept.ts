// The key `accept` of a topology file, with which the user states what does not matter.
import { z } from 'zod'
import { regularExpression } from '#schema/journal/log-patterns.ts'

export const acceptSettings = z.strictObject({
  parts: z
    .array(z.string())
    .default([])
    .describe(
      'Services whose own settings may lose writes when they are killed, because production has other settings, or that may do work in a standby region without users.',
    ),
  errors: z.array(regularExpression).default([]).describe('Regular expressions for log lines that are harmless.'),
  dependencies: z
    .array(z.string().regex(/^\S+ -> \S+$/, 'expected CALLER -> CALLEE, such as importer -> db'))
    .default([])
    .describe('Traffic that may stop, such as `importer -> db`.'),
  pages: z
    .array(regularExpression)
    .default([])
    .describe('Regular expressions for the paths that are not requested when the pages of an app are compared.'),
  tables: z
    .array(z.string())
    .default([])
    .describe('Tables that may lack or repeat a written key, and are not searched.'),
})
export type AcceptSettings = z.infer<typeof acceptSettings>

export const nothingAccepted: AcceptSettings = acceptSettings.parse({})
