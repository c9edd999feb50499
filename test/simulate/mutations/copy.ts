// Creates a temporary copy of the simulated source code with a mutation applied.
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Mutation, applyPatch } from './mutation.ts'

export const root = fileURLToPath(new URL('../../..', import.meta.url))

/** Includes `package.json`, so that subpath imports such as #schema resolve inside the copy. */
const parts = [
  'package.json',
  'src/schema',
  'src/util',
  'orchestrator',
  'services/shared',
  'services/gate/core',
  'services/bridge/core',
  'services/objects/core',
  'test/simulate',
]

/** @returns the patched files, by name */
export function patchedFiles({ name, patches }: Mutation): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const patch of patches)
    texts.set(
      patch.file,
      applyPatch(name, patch, texts.get(patch.file) ?? readFileSync(join(root, patch.file), 'utf8')),
    )
  return texts
}

/** @param work receives the path of the copy, which is deleted afterwards */
export async function withMutatedCopy<Result>(
  mutation: Mutation,
  work: (folder: string) => Promise<Result>,
): Promise<Result> {
  const texts = patchedFiles(mutation)
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-mutation-'))
  try {
    for (const part of parts) cpSync(join(root, part), join(folder, part), { recursive: true })
    symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
    for (const [file, text] of texts) writeFileSync(join(folder, file), text)
    return await work(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
