// Usage: node fill-compile-cache.ts [PACKAGE_JSON]
// Compiles the services in an image, and the dependencies in PACKAGE_JSON, into NODE_COMPILE_CACHE at build time. A process then starts
// in half the time and without the type stripper in its memory.
import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, globSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs'
import { getCompileCacheDir } from 'node:module'
import { dirname, join } from 'node:path'

const nobody = 65_534

function evaluate(statements: readonly string[], cwd: string): void {
  execFileSync(process.execPath, ['--input-type=module', '--eval', statements.join('\n')], { cwd })
}

// A module graph is compiled completely before any of it runs. The first import exits, so no service starts.
const exit = "data:text/javascript,import{flushCompileCache}from'node:module';flushCompileCache();process.exit(0)"
const entries = globSync(
  '/firedrill/{src/containers,src/containers/steering,services,orchestrator}/*/{main,module,data-plane,router,edge}.ts',
)
// The load client imports its drivers on demand.
const drivers = globSync('/firedrill/{src/containers/client,src/databases,services/drivers}/**/*.ts').filter(
  (file) => !/\.(test|d)\.ts$/.test(file),
)
evaluate(
  [exit, ...entries, ...drivers].map((module) => `import ${JSON.stringify(module)}`),
  '/firedrill',
)

// CommonJS packages are compiled only as they run.
for (const manifest of process.argv.slice(2)) {
  const { dependencies } = JSON.parse(readFileSync(manifest, 'utf8')) as { readonly dependencies: object }
  evaluate([...Object.keys(dependencies).map((name) => `import '${name}'`), 'process.exit(0)'], dirname(manifest))
}

// Node keeps one cache per user, named by the user id. Share root's cache with `nobody`, read-only.
const cache = getCompileCacheDir()
if (cache === undefined) throw new Error('the compile cache is disabled; set NODE_COMPILE_CACHE')
const files = readdirSync(cache).map((name) => join(cache, name))
// Changing a file of a parent image would copy it into this layer.
for (const file of files) if ((statSync(file).mode & 0o004) === 0) chmodSync(file, 0o644)
const shared = cache.replace(/\d+$/, String(nobody))
if (!existsSync(shared)) symlinkSync(cache, shared)
const used = execFileSync(process.execPath, ['-p', "require('node:module').getCompileCacheDir()"], { uid: nobody })
if (String(used).trim() !== shared) throw new Error(`user nobody has the compile cache ${String(used)}, not ${shared}`)
