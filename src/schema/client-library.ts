// The knowledge of a client library, the evidence that identifies it, and the resulting advice (docs/reference/diagnosis.md).
import { z } from 'zod'
import { regularExpression } from './log-patterns.ts'
import { lineOfText } from './names.ts'

export const symptom = z.enum([
  'exited',
  'hung',
  'blocking',
  'old-address',
  'read-only',
  'stays-down',
  'unlimited',
  'duplicates',
  'not-optional',
])
export type Symptom = z.infer<typeof symptom>

/** It becomes a link, so it may contain nothing that ends one in Markdown. */
const link = z.string().regex(/^https?:\/\/[^\s<>]+$/, 'expected a URL that starts with https://')
const packageName = z
  .string()
  .regex(
    /^(npm|pypi|gem|maven|golang|nuget|native)\/\S+$/,
    'expected KIND/NAME, where KIND is npm, pypi, gem, maven, golang, nuget or native',
  )

const remedy = z
  .strictObject({
    set: lineOfText.optional(),
    code: lineOfText.optional(),
    docs: link,
    tested: z.boolean().default(false),
  })
  .refine(({ set, code }) => (set === undefined) !== (code === undefined), 'expected either set or code')

export const clientLibrary = z.strictObject({
  name: lineOfText,
  databases: z.array(z.string()).min(1),
  wraps: z.array(z.string()).default([]),
  recognize: z
    .strictObject({
      attributes: z.array(regularExpression).default([]),
      errors: z.array(regularExpression).default([]),
      packages: z.array(packageName).default([]),
    })
    .refine((signs) => Object.values(signs).flat().length > 0, 'expected attributes, errors or packages'),
  advice: z.partialRecord(symptom, remedy),
})
export type ClientLibrary = z.infer<typeof clientLibrary>

/** By ID, which is the name of the file without its extension. */
export type ClientLibraries = Readonly<Record<string, ClientLibrary>>

/** The reply to POST /stores/SERVICE/clients of a load client. Attributes are `NAME=VALUE`. */
export const connectedClients = z.object({
  clients: z.array(z.object({ address: z.string(), attribute: z.string() })).readonly(),
})
export type ConnectionAttribute = z.infer<typeof connectedClients>['clients'][number]

/** Read after a failed case, for each service that needs advice. A list that could not be read is empty. */
export const clientFacts = z.object({
  service: z.string(),
  store: z.string(),
  attributes: z.array(z.string()).readonly(),
  /** Only those that some library lists. */
  packages: z.array(z.string()).readonly(),
})
export type ClientFacts = z.infer<typeof clientFacts>

/** A change to a service's client that cures one symptom. It never affects the verdict. */
export const advice = z.object({
  services: z.array(z.string()).readonly(),
  symptom,
  /** Null if no library was recognized. */
  library: z.string().nullable(),
  /** Set if the evidence fits other libraries as well. */
  isAmbiguous: z.boolean(),
  /** Null if none is known for this library. */
  remedy: remedy.nullable(),
})
export type Advice = z.infer<typeof advice>
