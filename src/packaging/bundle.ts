// Bundles the code that runs on the host and in the browser into a package's dist/ folder.
import { hash } from 'node:crypto'
import { cpSync, globSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { build, type BuildOptions, transform } from 'esbuild'
import { replaceModules, toAsyncFunction } from '#containers/images/runtime/script.ts'
import {
  browserEntries,
  browserOptions,
  bundledFile,
  type FeatureStyleSheet,
  featureStyleSheets,
} from '#report/html/bundle.ts'
import { checkout, entryPoints, featurePrograms } from '#world/host/checkout.ts'

/** This module has a binary for each platform, so npm installs it instead of the bundle including it. */
export const nativeModule = 'fs-native-extensions'

async function bundle(options: BuildOptions): Promise<{ readonly text: string; readonly inputs: readonly string[] }> {
  const { outputFiles, metafile } = await build({ ...options, absWorkingDir: checkout, metafile: true, write: false })
  return { text: outputFiles[0]!.text, inputs: Object.keys(Object.values(metafile.outputs)[0]!.inputs) }
}

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
}

/**
 * Bundles all of the host's programs into one function, which load.cjs calls. Each bundled module runs only when it is
 * imported, just as it does when firedrill runs from source.
 * @returns the source files that the bundle includes
 */
export async function bundleHostCode(root: string): Promise<readonly string[]> {
  const sources = [...entryPoints, ...globSync(featurePrograms, { cwd: checkout })]
  const programs = sources.map((source) => ({ source, name: basename(source, '.ts') }))
  const imports = programs.map(({ source, name }) => `if (programName === '${name}') await import('./${source}')`)
  const { text, inputs } = await bundle({
    stdin: { contents: imports.join('\n'), resolveDir: checkout },
    bundle: true,
    format: 'esm',
    define: { 'import.meta': 'importMeta' },
    platform: 'node',
    // Class names must be kept, because libraries use them as the names of their errors.
    keepNames: true,
    external: [nativeModule, '#test/*'],
    plugins: [replaceModules],
  })
  // Whitespace is removed, because every process reads the whole bundle at startup. Names are kept and lines stay
  // short, so that stack traces remain readable.
  const { code } = await transform(text, { minifyWhitespace: true, lineLimit: 200, legalComments: 'none' })
  const script = toAsyncFunction(['require', 'importMeta', 'programName'], code)
  // src/world/host/checkout.ts expects the bundle two levels below the root.
  const folder = join(root, 'dist/host')
  const file = `bundle-${hash('sha256', script).slice(0, 16)}.js`
  write(join(folder, file), script)
  for (const name of ['load.cjs', 'check-node.cjs', 'code-cache.cjs'])
    cpSync(join(checkout, 'src/packaging', name), join(folder, name))
  for (const { name } of programs) write(join(folder, `${name}.cjs`), `require('./load.cjs')('${file}', __filename)\n`)
  writeFileSync(join(root, 'firedrill'), "#!/usr/bin/env node\nrequire('./dist/host/main.cjs')\n", { mode: 0o755 })
  return inputs
}

/** @returns the source files that the bundles include */
export async function bundleBrowserCode(root: string): Promise<readonly string[]> {
  const styleSheets = globSync(featureStyleSheets, { cwd: checkout }) as FeatureStyleSheet[]
  const bundles = [...browserEntries, ...styleSheets].map(async (entry) => {
    const { text, inputs } = await bundle({ ...browserOptions, entryPoints: [entry] })
    write(join(root, bundledFile(entry)), text)
    return inputs
  })
  return (await Promise.all(bundles)).flat()
}
