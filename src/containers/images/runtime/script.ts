// Makes an esbuild bundle fit for `vm.Script`, the only way to save V8's code after a program has run. Node's own
// compile cache lacks the functions that V8 compiles on first use, which is nearly all of a bundle.
import { isBuiltin } from 'node:module'
import type { Plugin } from 'esbuild'

/** Dockerode's libraries for BuildKit and SSH (firedrill uses the classic builder and OpenSSH), and zod's translations. */
const unused = /^(@grpc\/.*|protobufjs|ssh2|\.\.\/locales\/index\.js)$/

/** Empties the unused modules, and loads each of Node's modules only when the code that imports it first runs. */
export const replaceModules: Plugin = {
  name: 'replace-modules',
  setup(plugin) {
    plugin.onResolve({ filter: unused }, ({ path }) => ({ path, namespace: 'replaced' }))
    plugin.onResolve({ filter: /^[a-z]/ }, ({ path, kind }) =>
      isBuiltin(path) && kind !== 'require-call' ? { path, namespace: 'replaced' } : null,
    )
    plugin.onLoad({ filter: /./, namespace: 'replaced' }, ({ path }) => ({
      contents: isBuiltin(path) ? `module.exports = process.getBuiltinModule('${path}')` : '',
    }))
  },
}

/** @param code an ES module without imports or exports, because CommonJS has no top-level await */
export function toAsyncFunction(parameters: readonly string[], code: string): string {
  // esbuild leaves non-ASCII characters in regular expressions, which would double the text's size in memory.
  const ascii = code.replaceAll(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return `(async (${parameters.join(', ')}) => { 'use strict';\n${ascii}})`
}
