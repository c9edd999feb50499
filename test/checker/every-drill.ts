// Checks all drills under a folder, such as the output of scenario tests: `node test/checker/every-drill.ts FOLDER`.
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { checkFolder } from './check-record.ts'

export interface DrillCheckResult {
  readonly folder: string
  /** One message per metric on which the journal and the checker disagree, or the error that prevented the check. */
  readonly differences: readonly string[]
}

/** Journal fields used to select the drills to check. */
export interface JournalHead {
  readonly world: string
  /** ISO 8601, in UTC. */
  readonly startedAt: string
}

async function headOf(folder: string): Promise<JournalHead> {
  return JSON.parse(await readFile(join(folder, 'journal.json'), 'utf8')) as JournalHead
}

/** Checks each folder that has a journal, without following links. An error is reported as a difference. */
export async function checkEveryDrill(
  below: string,
  isWanted: (head: JournalHead) => boolean = () => true,
): Promise<readonly DrillCheckResult[]> {
  const entries = await readdir(below, { recursive: true, withFileTypes: true })
  const folders = entries
    .filter((entry) => entry.isFile() && entry.name === 'journal.json')
    .map((entry) => dirname(join(entry.parentPath, entry.name)))
    .sort()
  const checked: DrillCheckResult[] = []
  for (const folder of folders) {
    const head = await headOf(folder)
    // Each case has a folder of its own.
    if ('cases' in head || !isWanted(head)) continue
    const result = await checkFolder(folder).catch((error: unknown) => ({ differences: [String(error)] }))
    checked.push({ folder, differences: result.differences })
  }
  return checked
}

async function main(below: string): Promise<number> {
  const checked = await checkEveryDrill(below)
  for (const { folder, differences } of checked) {
    process.stdout.write(`${differences.length === 0 ? 'equal' : 'DIFFERENT'} ${folder}\n`)
    for (const line of differences) process.stdout.write(`  ${line}\n`)
  }
  const different = checked.filter(({ differences }) => differences.length > 0).length
  process.stdout.write(`${checked.length} drills, ${different} different\n`)
  return different === 0 ? 0 : 1
}

if (import.meta.main) process.exitCode = await main(process.argv[2] ?? 'drills')
