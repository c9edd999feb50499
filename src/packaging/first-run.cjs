// Builds an installation from a git URL. contributing/building.md explains why no npm script does that.
const { execFileSync } = require('node:child_process')
const fs = require('node:fs')
const { tmpdir } = require('node:os')
const path = require('node:path')

/**
 * Links the dependencies of a folder's package.json to those that npm installed, inside firedrill or beside it.
 * @param {string} folder
 */
function linkDependencies(folder) {
  const { dependencies } = JSON.parse(fs.readFileSync(path.join(folder, 'package.json'), 'utf8'))
  for (const name of Object.keys(dependencies)) {
    const installed = module.paths.map((modules) => path.join(modules, name)).find(fs.existsSync)
    if (installed === undefined) throw new Error(`the package ${name} is missing; install firedrill again`)
    const link = path.join(folder, 'node_modules', name)
    fs.mkdirSync(path.dirname(link), { recursive: true })
    fs.symlinkSync(installed, link)
  }
}

/**
 * Runs package.ts in a copy of the sources, because both Node and esbuild treat files under node_modules differently.
 * @param {string} installation
 * @param {string} folder
 */
function stagePackage(installation, folder) {
  using copy = fs.mkdtempDisposableSync(path.join(tmpdir(), 'firedrill-sources-'))
  const omitted = ['node_modules', 'dist'].map((name) => path.join(installation, name))
  fs.cpSync(installation, copy.path, { recursive: true, filter: (source) => !omitted.includes(source) })
  linkDependencies(copy.path)
  const script = "await (await import('./src/packaging/package.ts')).stagePackage(process.argv[1])"
  execFileSync(process.execPath, ['--input-type=module', '--eval', script, folder], {
    cwd: copy.path,
    stdio: 'pipe',
  })
}

/**
 * Writes the files of the tarball into a new folder. The folder appears only when it is complete.
 * @param {string} installation
 * @param {string} folder
 */
module.exports = function build(installation, folder) {
  console.error(`firedrill: first run: building firedrill in ${folder} (once)`)
  fs.mkdirSync(path.dirname(folder), { recursive: true })
  using unfinished = fs.mkdtempDisposableSync(`${folder}-`)
  const staged = path.join(unfinished.path, 'package')
  stagePackage(installation, staged)
  // Inside the installation, Node finds the dependencies without links.
  if (!folder.startsWith(installation + path.sep)) linkDependencies(staged)
  try {
    fs.renameSync(staged, folder)
  } catch (error) {
    // Another first run may have finished the same build.
    if (!fs.existsSync(folder)) throw error
  }
}
