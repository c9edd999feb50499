// Starts a program that bundle.ts has bundled. `stem` is the absolute path of its source, without the extension.
const { readFileSync, writeFileSync } = require('node:fs')
const { createRequire } = require('node:module')
const { constants, Script } = require('node:vm')

function start(stem, { cachedData, isWarmUp }) {
  const filename = `${stem}.bundle.js`
  const script = new Script(readFileSync(filename, 'latin1'), {
    filename,
    cachedData,
    importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
  })
  if (isWarmUp) process.once('exit', () => writeFileSync(`${stem}.bundle.cache`, script.createCachedData()))
  return script.runInThisContext()(createRequire(filename), isWarmUp)
}

exports.run = (stem) => start(stem, { cachedData: readFileSync(`${stem}.bundle.cache`), isWarmUp: false })

/** Runs only the program's imports, and saves the code that V8 compiled for them. */
exports.warmUp = (stem) => start(stem, { isWarmUp: true })
