// Keeps the latest visit of each topology for `record --again`. It has passwords, so it is stored outside the project,
// where no commit, image, mount or CI artifact can include it.
import { createHash } from 'node:crypto'
import { realpathSync } from 'node:fs'
import { readFile, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { z } from 'zod'
import { currentVersion } from '#schema/migrations/index.ts'
import { EnvironmentError, firstIssue, reasonOf } from '#util/errors.ts'
import { makeFolder } from '#util/files.ts'
import { parseJson } from '#util/parse-json.ts'
import { upgrade } from '#util/stored-file.ts'
import { firedrill, stateFolder } from '#world/host/checkout.ts'
import type { Recording } from './exchange.ts'

const bytes = z.base64().transform((text) => Buffer.from(text, 'base64'))
const uploadedFile = z.looseObject({ filename: z.string(), type: z.string(), content: bytes })
const savedExchange = z.looseObject({
  method: z.string(),
  origin: z.string(),
  path: z.string(),
  headers: z.record(z.string(), z.string()),
  body: bytes,
  fields: z.array(z.tuple([z.string(), z.union([z.string(), uploadedFile])])).optional(),
  response: z.looseObject({
    url: z.string(),
    status: z.number(),
    headers: z.record(z.string(), z.union([z.string(), z.array(z.string())])),
    body: z.string(),
  }),
})
/** Any further field of a recording is kept as the JSON that it was. */
const savedVisit = z.looseObject({
  schemaVersion: z.literal(currentVersion('visit')),
  marker: z.string(),
  editMarker: z.string(),
  scripts: z.array(z.string()),
  typedPasswords: z.array(z.string()),
  hasWebSocket: z.boolean(),
  exchanges: z.array(savedExchange),
})

/** @param topology the path of an existing topology file */
export function visitFileOf(topology: string): string {
  const name = createHash('sha256').update(realpathSync(topology)).digest('hex').slice(0, 12)
  return join(stateFolder, 'visits', `${name}.ndjson`)
}

/** Reads the value from its holder, because `JSON.stringify` has already called a Buffer's `toJSON`. */
function encodeBytes(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key]
  return Buffer.isBuffer(original) ? original.toString('base64') : value
}

/** Each request has a line of its own, because a whole visit may exceed the longest text that Node can hold. */
function* formatLines({ exchanges, ...rest }: Recording): Generator<string> {
  yield `${JSON.stringify({ schemaVersion: currentVersion('visit'), ...rest })}\n`
  for (const exchange of exchanges) yield `${JSON.stringify(exchange, encodeBytes)}\n`
}

function* parseLines(content: Buffer): Generator {
  for (let start = 0; start < content.length;) {
    const lineBreak = content.indexOf('\n', start)
    const end = lineBreak === -1 ? content.length : lineBreak
    yield parseJson(content.toString('utf8', start, end))
    start = end + 1
  }
}

/** Replaces the file in one step, so that a failure keeps the earlier visit. @throws the file system error */
export async function saveVisit(file: string, recording: Recording): Promise<void> {
  makeFolder(dirname(file), 0o700)
  // Some people keep their home folder in Git.
  await writeFile(join(dirname(file), '.gitignore'), '*\n')
  const partial = `${file}.${process.pid}`
  try {
    await writeFile(partial, formatLines(recording), { mode: 0o600, flag: 'wx' })
    await rename(partial, file)
  } finally {
    await rm(partial, { force: true })
  }
}

/** @throws EnvironmentError */
export async function readVisit(file: string): Promise<Recording> {
  const content = await readFile(file).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw new EnvironmentError(`cannot read the saved visit (${reasonOf(error)})`)
    throw new EnvironmentError(`no visit is saved for this topology file; run ${firedrill} record without --again`)
  })
  const [head, ...exchanges] = parseLines(content)
  const parsed = savedVisit.safeParse(upgrade('visit', { ...(head as object), exchanges }, file).content)
  if (!parsed.success)
    throw new EnvironmentError(
      `the saved visit ${file} is damaged (${firstIssue(parsed.error)}); run ${firedrill} record without --again`,
    )
  const { schemaVersion: _, ...recording } = parsed.data
  return recording
}
