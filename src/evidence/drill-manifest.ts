// A drill's manifest.json lists the SHA-256 of each data file, so that later modifications can be detected.
import { createHash } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { copyFile, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { currentVersion } from '#schema/migrations/index.ts'
import { parseJson } from '#util/parse-json.ts'
import { upgrade } from '#util/stored-file.ts'

/** Files covered by the manifest. Reports are excluded because they can be regenerated. */
const evidence = [
  'journal.json',
  'record.json',
  'ops.ndjson',
  'timeline.ndjson',
  'samples.ndjson',
  'logs.ndjson',
  'final-reads.json',
  'anomalies.ndjson',
  'topology.json',
  'images.json',
]

const isEvidence = (name: string): boolean => evidence.includes(name) || /^linearizability[\w.-]*\.html$/.test(name)

const fileSum = z.object({ sha256: z.string(), bytes: z.number(), lines: z.number() })
type FileSum = z.infer<typeof fileSum>
/** Rejects paths outside the drill's folder. */
const fileName = z
  .string()
  .refine((name) => isEvidence(name) || /^(exports\/\w[\w.-]*|cases\/\w[\w.-]*\/manifest\.json)$/.test(name))
const manifestFile = z.object({
  schemaVersion: z.literal(currentVersion('manifest')),
  files: z.record(fileName, fileSum),
})

/** The folder of a case's record, within that of its drill. */
export const caseFolder = (folder: string, name: string): string => join(folder, 'cases', name)

/** The cases of a drill that were recorded completely. */
export async function listCases(folder: string): Promise<readonly string[]> {
  const names = existsSync(join(folder, 'cases')) ? await readdir(join(folder, 'cases')) : []
  return names.filter((name) => existsSync(join(caseFolder(folder, name), 'manifest.json')))
}

/** Copies the files of a case's record to the folder of its drill. */
export async function copyRecord(source: string, folder: string): Promise<void> {
  for (const name of (await readdir(source)).filter(isEvidence)) await copyFile(join(source, name), join(folder, name))
}

export async function checksumFile(file: string): Promise<FileSum> {
  const hash = createHash('sha256')
  let bytes = 0
  let lines = 0
  for await (const piece of createReadStream(file)) {
    const chunk = piece as Buffer
    hash.update(chunk)
    bytes += chunk.length
    for (let at = chunk.indexOf(10); at !== -1; at = chunk.indexOf(10, at + 1)) lines += 1
  }
  return { sha256: hash.digest('hex'), bytes, lines }
}

export async function writeManifest(folder: string): Promise<void> {
  const exported = existsSync(join(folder, 'exports')) ? await readdir(join(folder, 'exports')) : []
  const present = [
    ...(await readdir(folder)).filter(isEvidence),
    ...exported.map((name) => `exports/${name}`),
    ...(await listCases(folder)).map((name) => `cases/${name}/manifest.json`),
  ].sort()
  const sums = await Promise.all(present.map(async (name) => [name, await checksumFile(join(folder, name))] as const))
  const manifest = { schemaVersion: currentVersion('manifest'), files: Object.fromEntries(sums) }
  await writeFile(join(folder, 'manifest.json'), `${JSON.stringify(manifest, null, 2)}\n`)
}

/** Result of verifying a drill's folder against its manifest. */
export interface IntegrityResult {
  /** SHA-256 of manifest.json, which pins every other file; null if it is missing. */
  readonly manifestSha256: string | null
  /** One message for each modified or missing file. */
  readonly changed: readonly string[]
}

function difference(name: string, expected: FileSum, actual: FileSum): string | null {
  if (actual.sha256 === expected.sha256) return null
  const inLines = actual.lines === expected.lines ? null : `${actual.lines} lines, expected ${expected.lines}`
  const inBytes = actual.bytes === expected.bytes ? null : `${actual.bytes} bytes, expected ${expected.bytes}`
  const detail = inLines ?? inBytes ?? 'same size, different content'
  return `${name} was changed after the drill: ${detail} (sha256 ${actual.sha256.slice(0, 12)}…, expected ${expected.sha256.slice(0, 12)}…)`
}

/** @throws NewerRelease */
export async function checkManifest(folder: string): Promise<IntegrityResult> {
  const path = join(folder, 'manifest.json')
  if (!existsSync(path))
    return { manifestSha256: null, changed: ['manifest.json is missing, so the files cannot be verified'] }
  const text = await readFile(path, 'utf8')
  const manifestSha256 = createHash('sha256').update(text).digest('hex')
  const parsed = manifestFile.safeParse(upgrade('manifest', parseJson(text), path).content)
  if (!parsed.success) return { manifestSha256, changed: ['manifest.json is invalid'] }
  const listed = parsed.data.files
  const unlisted = (await readdir(folder)).filter((name) => isEvidence(name) && listed[name] === undefined)
  const actual = await Promise.all(
    Object.entries(listed).map(async ([name, expected]) => {
      const file = join(folder, name)
      return existsSync(file) ? difference(name, expected, await checksumFile(file)) : `${name} is missing`
    }),
  )
  const unpinned = unlisted.map((name) => `${name} is not listed in manifest.json, so it cannot be verified`)
  const changed = [...unpinned, ...actual.filter((entry) => entry !== null)]
  for (const name of await listCases(folder))
    changed.push(...(await checkManifest(caseFolder(folder, name))).changed.map((text) => `cases/${name}/${text}`))
  return { manifestSha256, changed }
}
