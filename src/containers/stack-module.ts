// In a program's bundle, images/runtime/bundle.ts replaces this file.
import { resolve } from 'node:path'

export const sourceRoot = resolve(import.meta.dirname, '../..')

/** Imports a module that a stack names in a container's environment. @param path relative to the source root */
export async function importStackModule(path: string): Promise<unknown> {
  return import(new URL(`../../${path}`, import.meta.url).href)
}
