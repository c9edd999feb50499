import { existsSync } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { join, normalize } from 'node:path'
import type { Command } from 'commander'
import { runbookSchema } from '#runbook/schema.ts'
import { makeFolder } from '#runtime/make-folder.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { print, shellQuote } from '../shared.ts'
import { starterFiles } from '../starter-files.ts'

export function registerInit(program: Command): void {
  program
    .command('init')
    .description('create a folder with a starter runbook')
    .argument('[folder]', 'folder to create', 'gamedays')
    .action(init)
}

/** Never overwrites a file. @throws EnvironmentError if a file already exists or cannot be written */
async function init(folderName: string): Promise<void> {
  if (folderName.trim() === '') throw new EnvironmentError('the folder name is empty; specify one such as gamedays')
  const folder = normalize(folderName).replace(/\/$/, '')
  const files = starterFiles(folder, runbookSchema())
  const existing = files.map(({ name }) => join(folder, name)).filter((file) => existsSync(file))
  if (existing.length > 0)
    throw new EnvironmentError(
      `refusing to overwrite ${existing.join(', ')}; choose another folder, for example: ./firedrill init ${shellQuote(`${folder}-2`)}`,
    )
  const written: string[] = []
  try {
    makeFolder(folder)
    for (const { name, text } of files) {
      await using file = await open(join(folder, name), 'wx')
      written.push(join(folder, name))
      await file.writeFile(text)
    }
  } catch (error) {
    // Leftover files would make the next attempt fail.
    for (const file of written) await rm(file, { force: true })
    throw new EnvironmentError(
      `cannot write to ${folder} (${(error as Error).message}); choose another folder, for example: ./firedrill init ~/gamedays`,
      { cause: error },
    )
  }
  const runbookFile = join(folder, 'lose-a-region.yaml')
  print(
    [
      `created ${files.map(({ name }) => name).join(', ')} in ${folder}/; next:`,
      `./firedrill run ${shellQuote(runbookFile)} --dry-run`,
      `./firedrill run ${shellQuote(runbookFile)}`,
    ].join('\n'),
  )
}
