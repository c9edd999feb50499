import { toPrintable } from '#schema/names.ts'
import { RunbookInvalid } from './problems.ts'

/**
 * Decodes the contents of a user's file, without its byte order mark.
 * @throws RunbookInvalid, which quotes nothing, because the file may contain passwords
 */
export function decodeText(bytes: Uint8Array, file: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new RunbookInvalid([`${toPrintable(file)}: the file is not text in UTF-8. Save it with that encoding.`])
  }
}
