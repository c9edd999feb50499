// Build inputs from outside the checkout, placed in .firedrill/artifacts: npm packages and jars (cached by the hash of their
// lock files), and this machine's CA bundle.
import { createHash } from 'node:crypto'
import { chmod, copyFile, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { createWriteStream, globSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { getCACertificates } from 'node:tls'
import { pack } from 'tar-fs'
import type { HostConfig } from '#util/config.ts'
import { removeChild, tryReadFile } from '#util/files.ts'
import { lastLines, runProcess } from '#util/child-process.ts'
import { EnvironmentError } from '#util/errors.ts'
import { artifactsFolder, checkout, npmCommand } from '../host/checkout.ts'
import { isAlive } from '../host/process-lock.ts'
import { artifactStamp, normalizeHeader } from './context.ts'
import { downloadJars } from './jars.ts'

export interface ArtifactRequest {
  /** Docker's architecture: `amd64`, `arm64`. */
  readonly arch: string
  readonly config: HostConfig
  readonly note: (text: string) => void
  readonly signal: AbortSignal
}

/**
 * Downloads or generates an artifact unless it is cached. Its lock file is in the folder of the image with the same
 * name.
 * @throws EnvironmentError if a download fails
 */
export async function ensureArtifact(name: string, request: ArtifactRequest): Promise<void> {
  if (name === 'ca') return writeCaBundle()
  const [jarsLock] = globSync(`{services,src/containers/images}/${name}/jars.lock`, { cwd: checkout })
  if (jarsLock !== undefined) return fetchJars(name, jarsLock, request)
  return installPackages(
    name,
    name === 'runtime' ? 'src/containers/images/runtime' : `services/${name}/packages`,
    request,
  )
}

async function fetchJars(name: string, lockFile: string, { config, note, signal }: ArtifactRequest): Promise<void> {
  const lock = await readFile(join(checkout, lockFile), 'utf8')
  await makeOnce(name, hashOf([lock]), async (folder) => {
    note('downloading jars')
    await downloadJars(lock, folder, { repository: config.maven, signal })
  })
}

/**
 * Type declarations, source maps and the packages' own tests and docs. They are most of the files, and Docker's time to
 * extract an archive depends on their number.
 */
const unusedAtRunTime = /\.([cm]?ts|map)$|^node_modules\/(\.bin|node-linux-\w+|[^@/]+\/(test|docs))$/
/** One archive reaches Docker much faster than thousands of files. */
const packagesArchive = 'packages.tar'

/**
 * Installs the locked packages of a folder for Linux, and packs them. If Node is one of them, only its executable is
 * kept, as `node`.
 */
async function installPackages(name: string, source: string, request: ArtifactRequest): Promise<void> {
  const { arch, config, note, signal } = request
  const cpu = arch === 'amd64' || arch === 'x86_64' ? 'x64' : 'arm64'
  const manifest = join(checkout, source)
  const files = ['package.json', 'package-lock.json']
  const content = hashOf([packagesArchive, cpu, ...files.map((file) => readFileSync(join(manifest, file), 'utf8'))])
  await makeOnce(name, content, async (folder) => {
    for (const file of files) await copyFile(join(manifest, file), join(folder, file))
    note('installing npm packages')
    const ended = await runProcess(
      [
        ...npmCommand,
        'ci',
        '--os=linux',
        `--cpu=${cpu}`,
        '--libc=glibc',
        '--no-global',
        '--omit=dev',
        '--include=optional',
        '--ignore-scripts',
        '--prefer-offline',
        '--no-audit',
        '--no-fund',
      ],
      { cwd: folder, environment: config.environment, signal },
    )
    if (ended.exitCode !== 0)
      throw new EnvironmentError(
        `npm could not install the packages for the images: ${lastLines(ended.stderr, 1)}; check that the npm registry can be reached, then run the same command again`,
      )
    const entries = ['node_modules']
    if (name === 'runtime') {
      await rename(join(folder, 'node_modules', `node-linux-${cpu}`, 'bin', 'node'), join(folder, 'node'))
      entries.push('node')
    }
    const ignore = (path: string): boolean => unusedAtRunTime.test(relative(folder, path))
    const archive = pack(folder, { entries: [...entries], ignore, map: normalizeHeader })
    await pipeline(archive, createWriteStream(join(folder, packagesArchive)), { signal })
    for (const entry of [...entries, ...files]) await rm(join(folder, entry), { recursive: true })
  })
}

async function writeCaBundle(): Promise<void> {
  // The constant stamp `any` keeps a changed CA bundle from causing a rebuild. The bundle cannot affect an image's
  // content, because downloads are verified by checksum.
  await replaceFolder('ca', 'any', (folder) => writeFile(join(folder, 'bundle.pem'), trustedBundle()))
}

/** The trusted CA certificates as PEM: the system's, Node's and `NODE_EXTRA_CA_CERTS`. They include the CA of a TLS-intercepting proxy. */
function trustedBundle(): string {
  return [...getCACertificates('system'), ...getCACertificates('default')].join('\n')
}

function hashOf(parts: readonly string[]): string {
  const hash = createHash('sha256')
  for (const part of parts) hash.update(`${part.length}:`).update(part)
  return hash.digest('hex')
}

async function makeOnce(name: string, content: string, fill: (folder: string) => Promise<void>): Promise<void> {
  const stamp = join(artifactsFolder, name, artifactStamp)
  if (tryReadFile(stamp) !== content) await replaceFolder(name, content, fill)
}

/**
 * Fills a draft folder and then renames it, so that a killed run leaves no partial artifact. Each call has its own
 * draft, because a command with a different temporary folder does not share the build lock.
 */
export async function replaceFolder(
  name: string,
  content: string,
  fill: (folder: string) => Promise<void>,
  parent = artifactsFolder,
): Promise<void> {
  const folder = join(parent, name)
  await mkdir(parent, { recursive: true })
  await removeDeadDrafts(parent, name)
  const draft = await mkdtemp(`${draftPrefix(folder)}${process.pid}-`)
  try {
    // mkdtemp uses mode 0700, which would be copied into the images.
    await chmod(draft, 0o755)
    await fill(draft)
    await writeFile(join(draft, artifactStamp), content)
    // The last writer wins. Retry if another process creates the folder between the removal and the rename.
    for (let isInPlace = false; !isInPlace;) {
      await rm(folder, { recursive: true, force: true })
      isInPlace = await renamed(draft, folder)
    }
  } finally {
    await rm(draft, { recursive: true, force: true })
  }
}

function draftPrefix(folder: string): string {
  return `${folder}.new-`
}

async function renamed(from: string, to: string): Promise<boolean> {
  try {
    await rename(from, to)
    return true
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOTEMPTY' || code === 'EEXIST') return false
    throw error
  }
}

/** Removes the draft folders that killed commands have left. */
async function removeDeadDrafts(parent: string, name: string): Promise<void> {
  const prefix = draftPrefix(name)
  for (const entry of await readdir(parent)) {
    if (!entry.startsWith(prefix) || isAlive(Number.parseInt(entry.slice(prefix.length), 10))) continue
    await removeChild(parent, entry)
  }
}
