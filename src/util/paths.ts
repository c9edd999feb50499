import { join } from 'node:path'

/** Whether `path` is the folder itself, or anything below it. Both are absolute, and have no `..`. */
export const isWithinPath = (folder: string, path: string): boolean => `${path}/`.startsWith(join(folder, '/'))

/** The paths that are not within another one. */
export function outermostPaths(paths: readonly string[]): readonly string[] {
  return paths.filter((path) => !paths.some((other) => other !== path && isWithinPath(other, path)))
}
