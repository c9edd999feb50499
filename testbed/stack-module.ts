/** Imports the module that a stack names in FIREDRILL_MODULE. @param path relative to the source root */
export async function importStackModule(path: string): Promise<unknown> {
  return import(new URL(`../${path}`, import.meta.url).href)
}
