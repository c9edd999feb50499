// Fuzzed drills are recorded in a temporary folder. A kept drill moves to the drills folder with a runbook to replay it.
import { mkdir, rename, symlink, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { FuzzSchedule } from './schedule.ts'

/** @returns the drill's folder in `drillsFolder` */
export async function keepDrill(
  folder: string,
  drillsFolder: string,
  schedule: FuzzSchedule,
  replay: readonly string[],
): Promise<string> {
  const head = replay.map((line) => `# ${line}\n`).join('')
  await writeFile(join(folder, `${schedule.name}.yaml`), `${head}${schedule.text}`)
  await mkdir(drillsFolder, { recursive: true })
  const name = basename(folder)
  const destination = join(drillsFolder, name)
  await rename(folder, destination)
  const link = join(drillsFolder, 'latest')
  await symlink(name, `${link}.${name}`)
  await rename(`${link}.${name}`, link)
  return destination
}
