// `npm run package [FOLDER]`: writes the npm tarball. Its root has the layout of a clone, but the host's code is bundled.
// An installation from a git URL builds the same files on its first run (first-run.cjs).
import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import '#cli/database-plugins.ts'
import { pluginFolders } from '#databases/registry.ts'
import { checkout } from '#world/host/checkout.ts'
import { bundleBrowserCode, bundleHostCode, nativeModule } from './bundle.ts'

/**
 * The sources of the Docker images. They are shipped unbundled, so that the images get the same hashes as in a clone.
 */
const imageSources = [
  'src/schema',
  'src/util',
  'src/containers',
  'src/drivers',
  'src/databases',
  'services',
  'orchestrator',
]
const data = [
  '{runbooks,examples,docs,README.md,CHANGELOG.md,LICENSE}',
  '{action.yml,src/packaging/action*.sh}',
  'src/compose/init/templates',
  'src/explain/{products,clients/libraries}/*.yaml',
  'src/dashboard/client/icon.svg',
]
const omitted = /\.test\.ts$|\/(tsconfig\.json|node_modules|drills)$|^docs\/(pictures|results)$/

const readManifest = (folder: string) => JSON.parse(readFileSync(join(checkout, folder, 'package.json'), 'utf8'))

/** @param inputs the bundled files, relative to the checkout */
function licensesOf(inputs: readonly string[]): string {
  const folders = new Set(inputs.flatMap((file) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []))
  const notices = [...folders].toSorted().map((folder) => {
    const { name, version, license } = readManifest(folder)
    const files = globSync('{[Ll][Ii][Cc][Ee][Nn][CcSs][Ee],NOTICE}*', { cwd: join(checkout, folder) })
    const texts = files.map((file) => readFileSync(join(checkout, folder, file), 'utf8'))
    // Some packages have their license in the README.
    if (texts.length === 0) texts.push(readFileSync(globSync(join(checkout, folder, '[Rr][Ee][Aa][Dd]*'))[0]!, 'utf8'))
    return [`======== ${name} ${version} (${license ?? 'see below'})`, ...texts].join('\n\n')
  })
  return ['The files in dist/ include the following packages.', ...notices].join('\n\n')
}

/** Writes the package's files into an empty folder. @returns the bundled files */
export async function stagePackage(folder: string): Promise<readonly string[]> {
  const filter = (path: string): boolean => !omitted.test(relative(checkout, path))
  const plugins = pluginFolders().map((plugin) => plugin.folder)
  for (const path of globSync([...imageSources, ...plugins, ...data], { cwd: checkout }))
    cpSync(join(checkout, path), join(folder, path), { recursive: true, filter })
  const inputs = (await Promise.all([bundleHostCode(folder), bundleBrowserCode(folder)])).flat()
  writeFileSync(join(folder, 'THIRD-PARTY-LICENSES.txt'), licensesOf(inputs))
  const { name, version, description, keywords, license, engines, repository } = readManifest('.')
  const dependencies = { [nativeModule]: readManifest(`node_modules/${nativeModule}`).version }
  const published = {
    name,
    version,
    description,
    keywords,
    license,
    engines,
    repository,
    bin: 'firedrill',
    dependencies,
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify(published, null, 2))
  return inputs
}

if (import.meta.main) {
  using stage = mkdtempDisposableSync(join(tmpdir(), 'firedrill-package-'))
  await stagePackage(stage.path)
  const argv = ['pack', '--silent', '--pack-destination', resolve(process.argv[2] ?? '.')]
  execFileSync('npm', argv, { cwd: stage.path, stdio: 'inherit' })
}
