// Runs the bundle of an installed package. Node's own compile cache lacks the functions that V8 compiles on first use,
// which is nearly all of a bundle, so this file saves V8's code when a command has finished.
require('./check-node.cjs')
const { mkdirSync, readFileSync, renameSync, writeFileSync } = require('node:fs')
const path = require('node:path')
const { constants, Script } = require('node:vm')
const findCodeCache = require('./code-cache.cjs')

/** Runs a cache operation and ignores its errors. Without the cache, firedrill only starts more slowly. */
function attempt(work) {
  try {
    return work()
  } catch {
    return undefined
  }
}

function findCacheFile(bundle) {
  return path.join(findCodeCache(), 'compile-cache', bundle, `command-${encodeURIComponent(process.argv[2])}`)
}

function save(script, file) {
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
  writeFileSync(`${file}.${process.pid}`, script.createCachedData())
  renameSync(`${file}.${process.pid}`, file)
}

/**
 * @param bundle the bundle's file name, which contains its hash
 * @param entry the path of the file that Node started
 */
module.exports = function load(bundle, entry) {
  const program = path.basename(entry, '.cjs')
  const cacheFile = program === 'main' ? attempt(() => findCacheFile(bundle)) : undefined
  const filename = path.join(__dirname, bundle)
  const script = new Script(readFileSync(filename, 'utf8'), {
    filename,
    cachedData: attempt(() => readFileSync(cacheFile)),
    importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
  })
  if (cacheFile !== undefined && script.cachedDataRejected !== false)
    process.once('exit', (code) => code === 0 && attempt(() => save(script, cacheFile)))

  // If the event loop empties before the bundle has finished, an `await` can never complete. Exit with 13 instead of 0,
  // as Node does for an ES module.
  const onStall = () => process.exit(13)
  process.once('beforeExit', onStall)
  return script
    .runInThisContext()(require, { dirname: __dirname, filename: entry }, program)
    .then(() => process.off('beforeExit', onStall))
}
