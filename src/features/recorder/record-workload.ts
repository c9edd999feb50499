// Turns a recording into the workload of a topology, by replaying it in a world that has just been set up.
import { writeFileSync } from 'node:fs'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ReadyOptions } from '#world/deployment.ts'
import { EditNeeded } from '#util/errors.ts'
import { displayPath } from '#util/files.ts'
import { wrapLine } from '#util/text-table.ts'
import { type Definition, reloadDefinition } from '#compose/load/definition.ts'
import type { ComposeWorld } from '#compose/health.ts'
import { maxUploadBytes } from '#compose/load/http-workload.ts'
import { finishSetup } from '#compose/start/startup.ts'
import { type Derived, type DeriveOptions, deriveWorkload } from './derive.ts'
import type { Proof } from './proof.ts'
import type { Recording } from './exchange.ts'
import { createReplayer } from './replay.ts'
import { requireNoSecrets, saveWorkload, setupNameOf, uploadNameOf } from './save.ts'
import { formatList } from '#schema/values.ts'

export interface RecordOptions extends ReadyOptions {
  readonly note: (text: string) => void
  readonly whileFrozen: DeriveOptions['whileFrozen']
}

/** The database URLs as the topology states them, with their variables. A URL with a literal password is omitted. */
function statedUrlsOf({ file }: Definition): DeriveOptions['databaseUrls'] {
  const { dependencies = {} } = file.data as { readonly dependencies?: Record<string, { readonly url?: string }> }
  const urls = Object.entries(dependencies).flatMap(([service, { url }]) =>
    url === undefined || /:(?!\/\/|\$\{)[^/]*@/.test(url) ? [] : [[service, url] as const],
  )
  return Object.fromEntries(urls)
}

function describeProof(proof: Proof | undefined): readonly string[] {
  if (proof === undefined)
    return ['The visit was made elsewhere, so its data was not compared with that of the replay.']
  const { gaps, unlisted, hasAllChanges } = proof
  const sentences =
    gaps.length === 0 ? [] : ['A new world lacks a part of your visit, and each drill will say so.', ...gaps]
  if (unlisted.length > 0)
    return [
      ...sentences,
      `firedrill cannot list the data of ${formatList(unlisted)}, so that was not compared with your visit.`,
    ]
  if (gaps.length > 0) return sentences
  const finding = 'The replay changed every table and volume that your visit changed, and stored your texts and files.'
  return [hasAllChanges ? `Every new world repeats your visit. ${finding}` : finding]
}

function describeFindings({
  draft: { workload },
  tables: { direct, late },
  dropped,
  proof,
}: Derived): readonly string[] {
  const list = (tables: typeof direct): string => formatList(tables.map(({ table }) => table))
  const sentences = [...describeProof(proof)]
  if (direct.length > 0) sentences.push(`The write stores its key in ${list(direct)}.`)
  if (workload['effect'] !== undefined && late.length > 0)
    sentences.push(
      `The key reaches ${list(late)} later, so that is the "effect". Set "within" to the delay that you accept.`,
    )
  sentences.push(...dropped)
  if (workload['update'] === undefined)
    sentences.push(
      'The workload has no "update", so a drill cannot find a cache or an index that keeps an old value. To test that, record again, edit the item, and open it afterwards.',
    )
  if (workload['read'] === undefined)
    sentences.push(
      'The workload has no "read" that tells a stored key from a missing one, so a drill looks for its writes in the database.',
    )
  return sentences
}

/**
 * Derives the workload and saves it. This changes the world's data.
 * @returns the text for the user: the workload, what it does, and which files have changed
 * @throws EditNeeded if no write works, in which case no file has changed
 */
export async function recordWorkload(
  world: ComposeWorld,
  recording: Recording,
  options: RecordOptions,
): Promise<Readonly<{ text: string; hasVariables: boolean }>> {
  const definition = await reloadDefinition(world.topology)
  const setup = await finishSetup(world, definition, options)
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-record-'))
  const uploads = new Map<string, Buffer>()
  function storeUpload(content: Buffer, extension: string): string {
    if (content.length > maxUploadBytes)
      throw new EditNeeded(
        `an uploaded file is too large to be replayed. Record again with a file of at most ${maxUploadBytes / 1024} KiB.`,
      )
    const path = join(folder.path, uploadNameOf(content, extension))
    writeFileSync(path, content)
    uploads.set(path, content)
    return path
  }
  const derived = await deriveWorkload({
    recording,
    project: { variables: definition.variables, values: setup.values, storeUpload },
    replayer: createReplayer(world, definition, setup, options),
    databaseUrls: statedUrlsOf(definition),
    whileFrozen: options.whileFrozen,
    note: options.note,
  })
  requireNoSecrets(derived.draft, recording)
  options.signal.throwIfAborted()
  const { yaml, notes, hasVariables } = await saveWorkload(definition, derived, uploads, setupNameOf(recording))
  const heading = `This workload works, and is now in ${displayPath(definition.file.path)}:`
  const sentences = [...describeFindings(derived), ...notes].flatMap((sentence) => wrapLine(sentence, 100, 2))
  return { text: [heading, '', yaml, '', ...sentences].join('\n'), hasVariables }
}
