import { z } from 'zod'

/** Schema for the only target of a fault, which is neither a site nor a service. */
export function namedTarget(name: string): z.ZodLiteral<string> {
  return z.literal(name, { error: `expected "${name}"` }).meta({ description: `Always \`${name}\`.` })
}
