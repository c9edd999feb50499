// Derives an image's build context and content hash from the COPY instructions of its Dockerfile.
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import { type Headers, pack } from 'tar-fs'

export interface BuildContext {
  /** Path of the Dockerfile, relative to the root. */
  readonly dockerfile: string
  /** Sources of its COPY instructions, relative to the root. */
  readonly sources: readonly string[]
  /** Its build arguments. Each names a parent image: `BASE`, or one of ours in capitals, such as `RUNTIME`. */
  readonly bases: readonly string[]
  /** From a line `# Published as IMAGE`: a Docker Hub image that can replace the build. */
  readonly published?: string | undefined
  /** From the line `# Has a clock variant.`: the image `clock-NAME` is this one with the library of `clock-skew`. */
  readonly hasClockVariant: boolean
  /** From the line `# Has the testbed.`: the image has the WAN and the load client. */
  readonly hasTestbed: boolean
}

/** File in an artifact's folder with the hash of the artifact's inputs. It represents the artifact in an image's hash. */
export const artifactStamp = '.content'
/** Part of every content hash. Change it when the tar format changes, to force a rebuild. */
const packing = 'modes 755 and 644'
export const artifactPattern = /^\.firedrill\/artifacts\/([^/]+)/

/**
 * Reads the names of ARG and the sources of COPY and ADD (not those from other stages). `COPY . FOLDER` copies the paths in the
 * lines `# Sources: PATH...`. It keeps their layout, for which Docker would otherwise need one step per folder.
 * @param root the checkout
 */
export function readContext(root: string, dockerfile: string): BuildContext {
  const text = readFileSync(join(root, dockerfile), 'utf8').replace(/\\\n/g, ' ')
  const sources = new Set<string>()
  const bases = new Set<string>()
  for (const line of text.split('\n')) {
    const words = line.trim().split(/\s+/)
    const keyword = words[0]?.toUpperCase()
    if (keyword === 'ARG') bases.add(words[1]?.split('=')[0] ?? '')
    if (line.startsWith('# Sources: ')) for (const source of words.slice(2)) sources.add(source)
    if ((keyword !== 'COPY' && keyword !== 'ADD') || words.some((word) => word.startsWith('--from='))) continue
    const operands = words.slice(1, -1).filter((word) => !word.startsWith('--') && word !== '.')
    for (const source of operands) sources.add(source.replace(/^\.?\//, '').replace(/\/$/, ''))
  }
  const published = /^# Published as (\S+)$/m.exec(text)?.[1]
  const hasClockVariant = /^# Has a clock variant\.$/m.test(text)
  const hasTestbed = /^# Has the testbed\.$/m.test(text)
  return { dockerfile, sources: [...sources].sort(), bases: [...bases], published, hasClockVariant, hasTestbed }
}

/** Names of the artifacts that must exist before the build. */
export function artifactsOf(context: BuildContext): readonly string[] {
  const names = context.sources.map((source) => artifactPattern.exec(source)?.[1])
  return [...new Set(names.filter((name) => name !== undefined))]
}

/** One hash of the Dockerfile, everything it copies (an artifact by its stamp), and `extra` (base images, arguments). */
export function hashContext(root: string, artifacts: string, context: BuildContext, extra: readonly string[]): string {
  const hash = createHash('sha256')
  const add = (text: string | Buffer): void => {
    hash.update(`${text.length}:`).update(text)
  }
  add(packing)
  for (const text of extra) add(text)
  add(readFileSync(join(root, context.dockerfile)))
  for (const name of artifactsOf(context)) add(readFileSync(join(artifacts, name, artifactStamp)))
  for (const source of context.sources) {
    add(source)
    if (artifactPattern.test(source)) continue
    for (const file of filesBelow(root, source)) {
      add(file)
      add(isExecutable(statSync(join(root, file)).mode) ? 'executable' : 'plain')
      add(readFileSync(join(root, file)))
    }
  }
  return hash.digest('hex')
}

/** Tests only the owner's bit: the others depend on the umask, which must not affect an image. */
function isExecutable(mode: number): boolean {
  return (mode & 0o100) !== 0
}

/** Returns a tar of the Dockerfile and its sources. Entries are owned by root, with modes as under umask 022. */
export function packContext(root: string, artifacts: string, context: BuildContext): NodeJS.ReadableStream {
  const files = context.sources.flatMap((source) => (artifactPattern.test(source) ? [] : filesBelow(root, source)))
  const stream = pack(root, {
    entries: [context.dockerfile, ...files],
    map: normalizeHeader,
    finalize: false,
    // Dockerfiles name artifacts by their path in a clone, but an installed package caches them elsewhere.
    finish: (archive) =>
      void pack(artifacts, {
        pack: archive,
        entries: [...artifactsOf(context)],
        map: (header) => normalizeHeader({ ...header, name: `.firedrill/artifacts/${header.name}` }),
      }),
  })
  return stream as unknown as NodeJS.ReadableStream
}

export function normalizeHeader(header: Headers): Headers {
  return { ...header, uid: 0, gid: 0, mtime: new Date(0), mode: isExecutable(header.mode) ? 0o755 : 0o644 }
}

/** Omits the files that an installed package lacks, so that its images have the same hashes. */
function filesBelow(root: string, path: string): string[] {
  const absolute = join(root, path)
  if (!existsSync(absolute)) throw new Error(`a Dockerfile copies ${path}, which does not exist in ${root}`)
  if (!statSync(absolute).isDirectory()) return [path]
  return readdirSync(absolute, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)).split(sep).join('/'))
    .filter((file) => !file.endsWith('.test.ts') && !file.endsWith('/tsconfig.json'))
    .sort()
}
