// The log patterns of a product file or a topology. docs/reference/diagnosis.md describes each key.
import { z } from 'zod'
import { lineOfText } from './names.ts'

export const regularExpression = z.string().superRefine((source, context) => {
  try {
    if (new RegExp(source).test('')) context.addIssue('expected a regular expression that does not match an empty line')
  } catch (error) {
    context.addIssue(`expected a regular expression (${String(error)}); escape special characters with a backslash`)
  }
})

export const logPattern = z
  .strictObject({
    match: regularExpression,
    phase: lineOfText.optional(),
    cause: lineOfText.optional(),
    setting: lineOfText.optional(),
    when: z.enum(['no-failover', 'primary-available', 'lost-in-failover', 'lost-in-restart', 'returning']).optional(),
    after: regularExpression.optional(),
    unless: regularExpression.optional(),
    'members-only': z.boolean().optional(),
    'min-seconds': z.number().positive().optional(),
    repeats: z.boolean().optional(),
  })
  .refine(({ phase, cause }) => phase !== undefined || cause !== undefined, 'expected a phase or a cause')
export type LogPattern = z.infer<typeof logPattern>

export const diagnosisSettings = z.strictObject({
  'built-in': z.boolean().default(true),
  patterns: z.array(logPattern).default([]),
})
export type DiagnosisSettings = z.infer<typeof diagnosisSettings>
