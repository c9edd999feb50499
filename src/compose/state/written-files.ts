// Recognizes the files that hold what the workload or the setup has sent to the app.
import { templatesOf } from '#schema/load/driver.ts'
import type { HttpTemplate } from '#schema/load/http-template.ts'
import type { Definition } from '../load/definition.ts'
import { digestOf, type Listing } from './list-files.ts'

export interface SentData {
  /** Matches the keys that the load writes. */
  readonly keys: RegExp
  /** The digests of the uploaded files. */
  readonly uploads: ReadonlySet<string>
}

/** A younger file with the data of a single request may be a buffer, which the app deletes when it has responded. */
const minAgeMs = 2000

/** The files that a request sends. The templates have them as base64. */
function uploadsOf({ multipart = {}, body }: HttpTemplate): readonly Buffer[] {
  const parts = [...Object.values(multipart).flat(), body]
  return parts.flatMap((part) => {
    if (typeof part !== 'object') return []
    if (part.file !== undefined) return [Buffer.from(part.file, 'base64')]
    return 'text' in part && part.text !== undefined ? [Buffer.from(part.text)] : []
  })
}

export function digestUploads(templates: readonly HttpTemplate[]): ReadonlySet<string> {
  const uploads = templates.flatMap(uploadsOf).filter(({ length }) => length > 0)
  return new Set(uploads.map(digestOf))
}

export function listTemplates({ clients, setupRequests }: Definition): readonly HttpTemplate[] {
  return [...Object.values(clients).flatMap(({ driver }) => templatesOf(driver)), ...setupRequests.values()]
}

/** Whether a file has a written key in its path or its contents, as a `unique` upload has, or equals an uploaded file. */
export function holdsSentData({ files, listedMs }: Listing, path: string, sent: SentData): boolean {
  const { keys = 0, digest = '', modifiedMs } = files.get(path)!
  if (keys > 1) return true
  if (listedMs - modifiedMs < minAgeMs) return false
  return keys === 1 || path.search(sent.keys) !== -1 || sent.uploads.has(digest)
}
