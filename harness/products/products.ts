// Loads the product files in this folder.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { z } from 'zod'
import { diagnose } from '#harness/diagnose/diagnose.ts'
import type { Diagnose } from '#harness/journal/journal.ts'
import { logPattern } from '#protocol/log-patterns.ts'
import { checkout } from '#world/host/checkout.ts'

const folder = join(checkout, 'harness/products')
const pattern = z.string().transform((source) => new RegExp(source, 'm'))
/** Environment variables of the server, in order of preference. */
const variables = z.array(z.string())

/** How `init` derives a topology. Patterns match a server's command, `NAME=value` lines and configuration files. */
const hints = z
  .strictObject({
    user: variables,
    password: variables,
    database: variables,
    'default-user': z.string(),
    'default-database': z.string(),
    'password-option': pattern,
    /** If absent, the server needs no password by default. */
    'no-password': pattern,
    port: pattern,
    /** The customary ports on which a proxy leads to the primary. */
    'proxy-ports': z.array(z.number()),
    /** A suggestion for the topology's `primary`. */
    primary: z.string(),
  })
  .partial()

const product = z.strictObject({ patterns: z.array(logPattern), init: hints.optional() })
let products: ReadonlyMap<string, z.infer<typeof product>> | undefined

function readProducts(): NonNullable<typeof products> {
  products ??= new Map(
    globSync('*.yaml', { cwd: folder })
      .toSorted()
      .map((file) => [file, product.parse(parse(readFileSync(join(folder, file), 'utf8')))]),
  )
  return products
}

export const diagnoseWithProducts: Diagnose = (metrics) =>
  diagnose(
    metrics,
    [...readProducts().values()].flatMap(({ patterns }) => patterns),
  )

/** Empty for an unknown product. */
export function draftHints(name = ''): z.infer<typeof hints> {
  return readProducts().get(`${name}.yaml`)?.init ?? {}
}
