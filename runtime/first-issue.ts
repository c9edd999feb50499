import type { z } from 'zod'

/** Formats the first issue of a schema error, such as `load.areas.na.planned: expected ...`. */
export function firstIssue({ issues: [issue] }: z.ZodError): string {
  const place = issue === undefined || issue.path.length === 0 ? '' : `${issue.path.join('.')}: `
  return `${place}${issue?.message}`
}
