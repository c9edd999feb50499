import { accessSync, constants, existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { InvalidArgumentError, Option } from 'commander'
import { EnvironmentError, messageOf } from '#util/errors.ts'

export interface OutOptions {
  /** Absolute path of the folder that contains one subfolder per drill. */
  readonly out: string
}

export function outOption(): Option {
  return new Option('--out <folder>', 'folder of drill results')
    .default(resolve('drills'), './drills')
    .argParser((folder) => {
      if (folder.trim() === '') throw new InvalidArgumentError('Specify a folder, such as ./drills')
      return resolve(folder)
    })
}

/**
 * Checks the results folder before a world is started. Creates nothing.
 * @throws EnvironmentError unless the folder, or its nearest existing ancestor, is a writable folder
 */
export function requireWritableOut({ out }: OutOptions): void {
  let existing = out
  while (!existsSync(existing)) existing = dirname(existing)
  try {
    // The trailing slash rejects a file.
    accessSync(`${existing}/`, constants.W_OK)
  } catch (error) {
    throw new EnvironmentError(
      `cannot write results to ${out} (${messageOf(error)}); choose another folder with --out`,
      { cause: error },
    )
  }
}
