// Usage: node bundle.ts PROGRAM[+MODULE...]...
// Bundles programs while an image is built, which more than halves the CPU time of their start. Beside `main.ts`, it
// writes `main.cjs`, which starts the bundle. A MODULE is a file that the program may load with `importStackModule`.
import { execFile } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { build, type Plugin } from 'esbuild'
import { replaceModules, toAsyncFunction } from './script.ts'

const loader = join(import.meta.dirname, 'load.cjs')
const quote = JSON.stringify

/** koffi finds its binary relative to its own files. */
const requireKoffi: Plugin = {
  name: 'require-koffi',
  setup(plugin) {
    plugin.onResolve({ filter: /^koffi$/ }, ({ path, kind }) =>
      kind === 'require-call' ? { path, external: true } : { path, namespace: 'koffi' },
    )
    plugin.onLoad({ filter: /./, namespace: 'koffi' }, () => ({ contents: "module.exports = require('koffi')" }))
  },
}

/** Replaces src/containers/stack-module.ts. Outside the bundle, a module would have its own copies of the core's classes. */
function stackModuleSource(modules: readonly string[]): string {
  const cases = modules.map((module) => `if (path === ${quote(module)}) return import(${quote(resolve(module))})`)
  return `export const sourceRoot = ${quote(process.cwd())}
    export async function importStackModule(path) {
      ${cases.join('\n')}
      throw new Error(path + " is not in this program's bundle; add it in the Dockerfile")
    }`
}

function adaptSources(programs: readonly string[], modules: readonly string[]): Plugin {
  const imports = modules.map((module) => `await import(${quote(resolve(module))});`)
  // Imports are hoisted, so this runs after the program's imports and before its first statement.
  const warmUp = `if (isWarmUp) { ${imports.join('')} process.exit(0) }\n`
  return {
    name: 'adapt-sources',
    setup(plugin) {
      plugin.onLoad({ filter: /\/stack-module\.ts$/ }, () => ({ contents: stackModuleSource(modules) }))
      plugin.onLoad({ filter: /\.ts$/ }, async ({ path }) => {
        const meta = { dirname: dirname(path), filename: path, url: pathToFileURL(path) }
        const source = (await readFile(path, 'utf8')).replaceAll('import.meta', `(${quote(meta)})`)
        return { contents: programs.includes(path) ? warmUp + source : source, loader: 'ts' }
      })
    },
  }
}

/** @param programs absolute paths. One build parses the libraries that they share only once. */
async function bundle(programs: readonly string[], modules: readonly string[]): Promise<void> {
  // Not minified, so that stack traces have the names of functions, and the bundle has the path of each source.
  const { outputFiles } = await build({
    entryPoints: [...programs],
    outbase: '.',
    outdir: '.',
    bundle: true,
    format: 'esm',
    platform: 'node',
    legalComments: 'none',
    // As in Node, an import that has only types still runs its module.
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    plugins: [adaptSources(programs, modules), requireKoffi, replaceModules],
    write: false,
  })
  await Promise.all(outputFiles.map(({ path, text }) => install(path.replace(/\.js$/, ''), text)))
}

async function install(stem: string, code: string): Promise<void> {
  await writeFile(`${stem}.bundle.js`, toAsyncFunction(['require', 'isWarmUp'], code))
  await writeFile(`${stem}.cjs`, `require(${quote(loader)}).run(${quote(stem)})\n`)
  await promisify(execFile)(process.execPath, ['--eval', `require(${quote(loader)}).warmUp(${quote(stem)})`])
}

const requests = process.argv.slice(2).map((argument) => {
  const [program = '', ...modules] = argument.split('+')
  return { program: resolve(program), modules }
})
const builds = [...Map.groupBy(requests, ({ modules }) => modules.join()).values()].map((alike) => {
  const programs = alike.map(({ program }) => program)
  return bundle(programs, alike[0]!.modules)
})
await Promise.all(builds)
