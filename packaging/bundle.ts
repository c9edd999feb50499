// Bundles the code that runs on the host and in the browser into a package's dist/ folder.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { build, type BuildOptions, type Plugin } from 'esbuild'
import { browserEntries, browserOptions, bundledFile } from '#harness/report/bundle.ts'
import { checkout, entryPoints } from '#world/host/checkout.ts'

/** It has a binary for each platform, so npm installs it. */
export const nativeModule = 'fs-native-extensions'

/** Dockerode's libraries for BuildKit and SSH (firedrill uses the classic builder and OpenSSH), and zod's translations. */
const unused = /^(@grpc\/.*|protobufjs|ssh2|\.\.\/locales\/index\.js)$/
const omitUnused: Plugin = {
  name: 'omit-unused',
  setup(plugin) {
    plugin.onResolve({ filter: unused }, ({ path }) => ({ path, namespace: 'omitted' }))
    plugin.onLoad({ filter: /./, namespace: 'omitted' }, () => ({ contents: '' }))
  },
}

/** @returns the bundled files */
async function write(options: BuildOptions): Promise<readonly string[]> {
  const result = await build({ ...options, absWorkingDir: checkout, metafile: true, write: false })
  for (const { path, text } of result.outputFiles) {
    mkdirSync(dirname(path), { recursive: true })
    // Hints name the installed command instead of a clone's launcher.
    writeFileSync(path, text.replaceAll(/(?<!\.)\.\/firedrill(?![\w-]|\.\w)/g, 'firedrill'))
  }
  return Object.values(result.metafile.outputs).flatMap(({ inputs }) => Object.keys(inputs))
}

/** Each `import()` becomes a file of its own, so a command loads only the libraries that it uses. */
export function bundleHostCode(root: string): Promise<readonly string[]> {
  return write({
    entryPoints: [...entryPoints],
    // Two levels below the root, like world/host/checkout.ts.
    outdir: join(root, 'dist/host'),
    entryNames: '[name]',
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node24',
    external: [nativeModule, '#test/*'],
    plugins: [omitUnused],
    // CommonJS libraries require Node's modules.
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
  })
}

export async function bundleBrowserCode(root: string): Promise<readonly string[]> {
  const bundles = browserEntries.map((entry) =>
    write({ ...browserOptions, entryPoints: [entry], outfile: join(root, bundledFile(entry)) }),
  )
  return (await Promise.all(bundles)).flat()
}
