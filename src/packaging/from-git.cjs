// Runs an installation from a git URL, which has only the sources. The first run builds the files of the tarball from
// them, and every run starts that build. This file is JavaScript, because Node loads no TypeScript under node_modules.
require('./check-node.cjs')
const fs = require('node:fs')
const path = require('node:path')
const findCodeCache = require('./code-cache.cjs')

const installation = path.resolve(__dirname, '../..')
const manifest = path.join(installation, 'package.json')
/** npm removes this folder when it upgrades or uninstalls firedrill. */
const ownBuild = path.join(installation, 'dist/package')

/** @returns {boolean} false for root in another user's installation, whose npm could not remove root's files */
function canBuildInPlace() {
  try {
    fs.accessSync(installation, fs.constants.W_OK)
  } catch {
    return false
  }
  return fs.statSync(installation).uid === process.getuid()
}

/** @returns {string} the folder of the build, which may not exist yet */
function findBuild() {
  if (fs.existsSync(ownBuild) || canBuildInPlace()) return ownBuild
  // Two commits can have the same version, but npm writes the manifest again for each installation.
  const identity = require('node:crypto').hash('sha256', `${manifest} ${fs.statSync(manifest).ctimeMs}`)
  const builds = path.join(findCodeCache(), 'builds')
  fs.mkdirSync(builds, { recursive: true, mode: 0o700 })
  return path.join(builds, identity.slice(0, 16))
}

/** @returns {string} the folder of the build */
function ensureBuild() {
  try {
    const build = findBuild()
    if (!fs.existsSync(build)) require('./first-run.cjs')(installation, build)
    return build
  } catch (error) {
    console.error(`firedrill: cannot build the installation in ${installation}: ${error.message}`)
    return process.exit(3)
  }
}

require(path.join(ensureBuild(), 'dist/host/main.cjs'))
