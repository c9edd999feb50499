// Loads the dashboard's static assets. TypeScript types are stripped on load, so there is no build step.
import { readdir, readFile } from 'node:fs/promises'
import { stripTypeScriptTypes } from 'node:module'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

export interface Asset {
  readonly type: string
  readonly body: string
}

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.ts': 'text/javascript; charset=utf-8',
}

/** Imports of `preact` are rewritten to this path, because the content security policy forbids an import map. */
const preactPath = '/preact.mjs'
const geometryPath = '/report/map-geometry.ts'

function toBrowserModule(source: string): string {
  return stripTypeScriptTypes(source).replaceAll("'preact'", `'${preactPath}'`).replaceAll("'#harness/", "'/")
}

/** Returns the only files that the server exposes, by URL path: Preact, the map geometry, and the non-test files in client/ and model/. */
export async function loadAssets(): Promise<ReadonlyMap<string, Asset>> {
  const assets = new Map<string, Asset>()
  for (const folder of ['client', 'model'])
    for (const file of await readdir(join(import.meta.dirname, folder))) {
      const type = types[extname(file)]
      if (type === undefined || file.endsWith('.test.ts')) continue
      const text = await readFile(join(import.meta.dirname, folder, file), 'utf8')
      const body = extname(file) === '.ts' ? toBrowserModule(text) : text
      assets.set(file === 'index.html' ? '/' : `/${folder}/${file}`, { type, body })
    }
  const geometry = await readFile(join(import.meta.dirname, '../../harness', geometryPath), 'utf8')
  assets.set(geometryPath, { type: types['.ts'] ?? '', body: toBrowserModule(geometry) })
  const preact = await readFile(fileURLToPath(import.meta.resolve('preact')), 'utf8')
  return assets.set(preactPath, { type: types['.ts'] ?? '', body: preact })
}
