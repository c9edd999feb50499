// Takes and compares the manifests of all containers that hold an app's data.
import type { ComparedHolder } from '#schema/record/manifests.ts'
import { messageOf } from '#util/errors.ts'
import { mapStrings } from '#util/json-strings.ts'
import type { Redact } from '#util/secrets.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import type { ComposeWorld } from '../health.ts'
import type { Instance } from '../topology.ts'
import { compareFiles, type FileManifest, takeFileManifest } from './manifest/files.ts'
import { compareStores, type StoreManifest, takeStoreManifest } from './manifest/stores.ts'

/** The data of a container that serves before the loss. */
export interface HeldData {
  readonly holder: Instance
  /** Set for a store that firedrill can list. */
  readonly url: string | undefined
  readonly mounts: readonly string[]
  /** The mounts, and the paths within them that the topology copies or accepts. */
  readonly folders: readonly string[]
}

/** A string is the reason why the manifest could not be taken. */
interface HolderManifest {
  readonly store: StoreManifest | string | undefined
  readonly files: FileManifest | string | undefined
}

export type StackManifest = ReadonlyMap<HeldData, HolderManifest>

export interface ManifestScope {
  readonly world: ComposeWorld
  /** A temporary folder for the digests. */
  readonly scratch: string
  readonly redact: Redact
  readonly signal: AbortSignal
}

/** @param places the container in which to look for each holder's data */
export async function takeStackManifest(
  { world, scratch, redact, signal }: ManifestScope,
  places: ReadonlyMap<HeldData, Instance>,
): Promise<StackManifest> {
  const describe = (error: unknown): string => redact(messageOf(error))
  const entries = [...places].map(async ([data, container]): Promise<[HeldData, HolderManifest]> => {
    const { url, mounts } = data
    const [store, files] = await Promise.all([
      url && takeStoreManifest(world, container, url, scratch, signal).catch(describe),
      mounts.length === 0 ? undefined : takeFileManifest(world, container, mounts, scratch, signal).catch(describe),
    ])
    return [data, { store, files }]
  })
  const manifest = new Map(await Promise.all(entries))
  throwIfInterrupted(signal)
  return manifest
}

async function compareHolder(
  { holder, folders }: HeldData,
  before: HolderManifest,
  after: HolderManifest,
  redact: Redact,
): Promise<ComparedHolder> {
  const compared: ComparedHolder = { holder: holder.service }
  if (typeof before.store === 'object' && typeof after.store === 'object')
    compared.store = await compareStores(before.store, after.store)
  else compared.storeError = [before.store, after.store].find((store) => typeof store === 'string')
  if (typeof before.files === 'object' && typeof after.files === 'object') {
    const own = await compareFiles(before.files, after.files, folders)
    compared.folders = own.map((folder) => ({ ...folder, examples: mapStrings(folder.examples, redact) }))
  } else compared.filesError = [before.files, after.files].find((files) => typeof files === 'string')
  return compared
}

/** Compares the holders that both manifests have. */
export function compareStackManifests(
  before: StackManifest,
  after: StackManifest,
  redact: Redact,
): Promise<readonly ComparedHolder[]> {
  const shared = [...after].filter(([data]) => before.has(data))
  return Array.fromAsync(shared, ([data, later]) => compareHolder(data, before.get(data)!, later, redact))
}
