// Writes report.html, report.md and junit.xml to a drill's folder.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { renderHtml } from './html.ts'
import { renderJunit } from './junit.ts'
import { renderMarkdown } from './markdown.ts'
import { reportInput, type RawReport } from './report-input.ts'

/** @throws EnvironmentError if the operations file cannot be read */
export async function writeReport(folder: string, raw: RawReport): Promise<void> {
  await writeFile(join(folder, 'report.html'), renderHtml(await reportInput(raw)))
  await writeFile(join(folder, 'report.md'), renderMarkdown(raw.journal, raw.integrity.changed))
  await writeFile(join(folder, 'junit.xml'), renderJunit(raw.journal, raw.integrity.changed))
}
