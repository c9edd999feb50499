import { join } from 'node:path'

/** Whether `path` is the folder itself, or anything below it. Both are absolute, and have no `..`. */
export const isWithinPath = (folder: string, path: string): boolean => `${path}/`.startsWith(join(folder, '/'))
