// Loads the product files in this folder.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { z } from 'zod'
import { diagnose } from '#harness/diagnose/diagnose.ts'
import type { Diagnose } from '#harness/measure/measure.ts'
import { type LogPattern, logPattern } from '#protocol/log-patterns.ts'

const product = z.strictObject({ patterns: z.array(logPattern) })
let builtIn: readonly LogPattern[] | undefined

export const diagnoseWithProducts: Diagnose = (metrics) => {
  builtIn ??= globSync('*.yaml', { cwd: import.meta.dirname })
    .toSorted()
    .flatMap((file) => product.parse(parse(readFileSync(join(import.meta.dirname, file), 'utf8'))).patterns)
  return diagnose(metrics, builtIn)
}
