// Request validation for control listeners.
import type { z } from 'zod'
import type { Site } from '#schema/topology/sites.ts'

/** An invalid request. Control listeners respond with 400. */
export class MalformedRequest extends Error {}

function valueAt(body: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (value, key) =>
      typeof value === 'object' && value !== null ? (value as Record<PropertyKey, unknown>)[key] : undefined,
    body,
  )
}

/** @throws MalformedRequest unless the body matches the schema */
export function expectShape<Shape extends z.ZodType>(shape: Shape, body: unknown): z.infer<Shape> {
  const parsed = shape.safeParse(body)
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  const path = issue?.path ?? []
  const field = path.length === 0 ? 'body' : `field ${path.join('.')}`
  const found = JSON.stringify(valueAt(body, path) ?? null)
  throw new MalformedRequest(`${field}: ${issue?.message ?? 'invalid'}, found ${found.slice(0, 200)}`)
}

/** Schemas check only the syntax of site names. @throws MalformedRequest if the site does not exist */
export function expectSite<Name extends Site>(known: readonly Name[], field: string, name: Name): void {
  if (!known.includes(name))
    throw new MalformedRequest(`field ${field}: expected one of ${known.join(', ')}, found ${JSON.stringify(name)}`)
}
