import { resolve } from 'node:path'
import { InvalidArgumentError, Option } from 'commander'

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
