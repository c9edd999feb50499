import { readFile } from 'node:fs/promises'
import type { z } from 'zod'
import { parseJson } from './parse-json.ts'

/** Returns null if the file is missing, only partly written, or of another shape. */
export async function readJsonFile<Value>(path: string, shape: z.ZodType<Value>): Promise<Value | null> {
  const text = await readFile(path, 'utf8').catch(() => null)
  return shape.safeParse(parseJson(text)).data ?? null
}
