// The log patterns of a product file or a topology. docs/reference/diagnosis.md describes each key.
import { z } from 'zod'
import { lineOfText } from '../names.ts'

export const regularExpression = z.string().superRefine((source, context) => {
  try {
    if (new RegExp(source).test('')) context.addIssue('expected a regular expression that does not match an empty line')
  } catch (error) {
    context.addIssue(`expected a regular expression (${String(error)}); escape special characters with a backslash`)
  }
})

export const logPattern = z
  .strictObject({
    match: regularExpression.describe('Searched in each line that was logged during the outage.'),
    phase: lineOfText.optional().describe('The phase that the first matching line ends.'),
    cause: lineOfText.optional().describe('A sentence, without a period, to show if a line or a client error matches.'),
    setting: lineOfText.optional().describe('The setting that determines the phase or the cause.'),
    when: z
      .enum(['no-failover', 'primary-available', 'lost-in-failover', 'lost-in-restart', 'returning'])
      .optional()
      .describe('Restricts the search to a situation.'),
    after: regularExpression.optional().describe('An earlier line of the same service must match this.'),
    unless: regularExpression.optional().describe('No line may match this.'),
    'unless-between': regularExpression
      .optional()
      .describe('No line may match this between the last `after` line and the match.'),
    'members-only': z.boolean().optional().describe('Search only the logs of database members.'),
    'min-seconds': z.number().positive().optional().describe('The shortest possible duration of the phase.'),
    repeats: z.boolean().optional().describe('Every matching line ends a phase, as with retries.'),
  })
  .refine(({ phase, cause }) => phase !== undefined || cause !== undefined, 'expected a phase or a cause')
  .refine(
    (pattern) => pattern['unless-between'] === undefined || pattern.after !== undefined,
    'expected "after" with "unless-between"',
  )
export type LogPattern = z.infer<typeof logPattern>

export const diagnosisSettings = z.strictObject({
  patterns: z.array(logPattern).default([]).describe('Your own patterns.'),
})
export type DiagnosisSettings = z.infer<typeof diagnosisSettings>
