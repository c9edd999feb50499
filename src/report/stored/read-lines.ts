// Streams a drill's NDJSON files, which may exceed the available memory or the maximum string length.
import { createReadStream, existsSync } from 'node:fs'
import type { z } from 'zod'
import { EnvironmentError, firstIssue } from '#util/errors.ts'

const batchBytes = 1 << 20
/** The longest line in characters, which is far longer than any valid record. */
const maxLineLength = 4 * batchBytes

function parseLine<Shape extends z.ZodType>(line: string, where: string, shape: Shape): z.infer<Shape> {
  let json: unknown
  try {
    json = JSON.parse(line)
  } catch {
    throw new EnvironmentError(
      `${where}: invalid JSON: ${line.slice(0, 80)}. The file was modified or truncated; restore it or choose another drill`,
    )
  }
  const parsed = shape.safeParse(json)
  if (parsed.success) return parsed.data
  throw new EnvironmentError(
    `${where}: invalid record (${firstIssue(parsed.error)}). The file was modified; restore it or choose another drill`,
  )
}

async function* textLines(file: string): AsyncGenerator<readonly string[]> {
  let rest = ''
  for await (const chunk of createReadStream(file, { encoding: 'utf8', highWaterMark: batchBytes })) {
    const lines = (rest + String(chunk)).split('\n')
    rest = lines.pop() ?? ''
    if (rest.length > maxLineLength)
      throw new EnvironmentError(
        `${file}: a line is longer than ${maxLineLength} characters. The file was modified; restore it or choose another drill`,
      )
    yield lines
  }
  yield [rest]
}

async function* parsedLines<Shape extends z.ZodType>(file: string, shape: Shape): AsyncGenerator<z.infer<Shape>[]> {
  if (!existsSync(file)) return
  let number = 0
  for await (const lines of textLines(file)) {
    const batch: z.infer<Shape>[] = []
    for (const line of lines) {
      number += 1
      if (line !== '') batch.push(parseLine(line, `${file}, line ${number}`, shape))
    }
    yield batch
  }
}

/**
 * Yields each parsed line, or nothing if the file does not exist.
 * @throws EnvironmentError if a line is not valid JSON or does not match `shape`
 */
export async function* readLines<Shape extends z.ZodType>(file: string, shape: Shape): AsyncGenerator<z.infer<Shape>> {
  for await (const batch of parsedLines(file, shape)) yield* batch
}

/** Like `readLines`, but without the cost of several promises per line. */
export async function readAllLines<Shape extends z.ZodType>(file: string, shape: Shape): Promise<z.infer<Shape>[]> {
  return (await Array.fromAsync(parsedLines(file, shape))).flat()
}
