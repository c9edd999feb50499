import { existsSync } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { join, normalize, relative, resolve } from 'node:path'
import type { Command } from 'commander'
import { runbookSchema } from '#harness/runbook/schema.ts'
import { makeFolder } from '#runtime/files.ts'
import { guessTopology } from '#stacks/compose/guess-topology.ts'
import { readOutline, readVariables } from '#stacks/compose/outline.ts'
import { EnvironmentError } from '#runtime/errors.ts'
import { shellQuote } from '#world/topology-environment.ts'
import { hostConfig, print, printNotice } from '../shared.ts'
import { type StarterFile, starterFiles } from '../starter-files.ts'

export function registerInit(program: Command): void {
  program
    .command('init')
    .description('create a starter runbook, or a topology for your compose file')
    .argument('[folder]', 'folder to create', 'gamedays')
    .option('--from <compose-file>', 'write topology.yaml for this compose file, with each guess marked')
    .action(async (name: string, { from }: { readonly from?: string }) => {
      if (name.trim() === '') throw new EnvironmentError('the folder name is empty; specify one such as gamedays')
      const folder = normalize(name).replace(/\/$/, '')
      await (from === undefined ? initRunbook(folder) : initTopology(folder, resolve(from)))
    })
}

async function initTopology(folder: string, composePath: string): Promise<void> {
  const outline = await readOutline([composePath], readVariables(composePath, hostConfig().environment))
  const { text, warnings } = guessTopology(outline, relative(folder, composePath))
  await writeNewFiles(folder, [{ name: 'topology.yaml', text }])
  for (const warning of warnings) printNotice(`warning: ${warning}`)
  const file = shellQuote(join(folder, 'topology.yaml'))
  print(`created ${file}; check each GUESS in it, and then:`)
  for (const command of ['validate', 'run']) print(`./firedrill ${command} region-loss --topology ${file}`)
}

async function initRunbook(folder: string): Promise<void> {
  const files = starterFiles(folder, runbookSchema())
  await writeNewFiles(folder, files)
  const runbookFile = join(folder, 'lose-a-region.yaml')
  print(
    [
      `created ${files.map(({ name }) => name).join(', ')} in ${folder}/; next:`,
      `./firedrill run ${shellQuote(runbookFile)} --dry-run`,
      `./firedrill run ${shellQuote(runbookFile)}`,
    ].join('\n'),
  )
}

/** Never overwrites a file. @throws EnvironmentError if a file already exists or cannot be written */
async function writeNewFiles(folder: string, files: readonly StarterFile[]): Promise<void> {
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
}
