// Takes a manifest of the files in a container's mounts, and compares two of them.
import { randomUUID } from 'node:crypto'
import { appendFileSync, createReadStream, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ComparedFolder } from '#schema/record/manifests.ts'
import type { Target } from '#schema/topology/service.ts'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { isWithinPath } from '#util/paths.ts'
import { shellQuote } from '#util/shell-quote.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import { volumeRoot } from '#world/running-world.ts'
import type { ComposeWorld } from '../../health.ts'
import { splitRecords } from './records.ts'
import { companionSuffixes } from './sqlite.ts'

export interface FileManifest {
  /** A file on the host in the format of `sha256sum --zero`, sorted by the bytes of the paths. */
  readonly listing: string
}

interface Entry {
  /** A file's digest, or a link's target. */
  readonly content: string
  /** It has one character for each byte, because a name need not be valid UTF-8. */
  readonly path: string
}

/** Separates the content from the absolute path. */
const separator = '  .'
/** Precedes the digest of a file that its owner may execute. Other permissions often differ after a sound restore. */
const executableMark = 'x:'

/**
 * Defines `list ROOT PATH TESTS...`, which skips what the tests of `find` match. A running container may delete a file
 * at any time, so that is the only error that the script ignores.
 */
const prelude = String.raw`
export LC_ALL=C
list() {
  cd "$1"; path=$2; shift 2
  : >/tmp/links; : >/tmp/programs
  find "$path" -xdev \( -false "$@" \) -prune -o -type f -perm -u+x -fprint0 /tmp/programs -o -type f -print0 \
    -o -type l -fprintf /tmp/links '%l\0%p\0' | xargs -0r sha256sum --zero
  xargs -0r sha256sum --zero </tmp/programs | sed -z 's/^/${executableMark}/'
  sed -z 's/%/%25/g; s/ /%20/g; s/^/link:/; N; s/\x00/  /' /tmp/links
}`
const sortByPath = `sort --zero-terminated --buffer-size=4M --field-separator=' ' --key=3`
const failOnErrors = `! grep -v ': No such file or directory$' /tmp/errors >&2`

const innermostFirst = (paths: readonly string[]): readonly string[] =>
  [...new Set(paths)].toSorted((left, right) => right.length - left.length)

/**
 * Lists each regular file and symbolic link in `paths`, but not in the other mounts below them.
 * @param paths folders or files in the mounts of the container, which may be in any state. A missing one is empty.
 * @param scratch a folder that must exist for as long as the manifest is compared
 * @throws EnvironmentError
 */
export async function takeFileManifest(
  world: ComposeWorld,
  container: Target,
  paths: readonly string[],
  scratch: string,
  signal: AbortSignal,
): Promise<FileManifest> {
  const listing = join(scratch, `files-${randomUUID()}`)
  writeFileSync(listing, '')
  try {
    const allMounts = innermostFirst((await world.storageOf(container)).mounts.map(({ path }) => path))
    const mounts: string[] = []
    const commands: string[] = []
    for (const path of new Set(paths)) {
      const mount = allMounts.find((candidate) => isWithinPath(candidate, path))
      if (mount === undefined) continue
      const skipped = [...allMounts, ...paths].filter((inner) => inner !== path && isWithinPath(path, inner))
      const tests = skipped.flatMap((inner) => ['-o', '-path', `.${inner.replaceAll(/[*?[\\]/g, '\\$&')}`])
      commands.push(['list', volumeRoot(mounts.length), `.${path}`, ...tests].map(shellQuote).join(' '))
      mounts.push(mount)
    }
    if (mounts.length === 0) return { listing }
    const script = [prelude, `{ ${commands.join('; ')}; } 2>/tmp/errors | ${sortByPath} && ${failOnErrors}`].join('\n')
    const request = { onOutput: (bytes: Buffer) => appendFileSync(listing, bytes), signal }
    const { exitCode, stderr } = await world.execInVolumes(container, mounts, ['bash', '-c', script], request)
    if (exitCode !== 0) throw new Error(lastLines(stderr, 1) || `the listing failed with exit code ${exitCode}`)
    return { listing }
  } catch (error) {
    throwIfInterrupted(signal)
    const reason = world.redact(messageOf(error))
    throw new EnvironmentError(`cannot list the files of ${container.service}: ${reason}`, { cause: error })
  }
}

async function* readEntries({ listing }: FileManifest): AsyncGenerator<Entry, undefined> {
  const entries: Entry[] = []
  const receive = splitRecords(0, (bytes, start, end) => {
    const record = bytes.toString('latin1', start, end)
    const contentEnd = record.indexOf(separator)
    entries.push({ content: record.slice(0, contentEnd), path: record.slice(contentEnd + separator.length) })
  })
  for await (const bytes of createReadStream(listing)) {
    receive(bytes as Buffer)
    yield* entries.splice(0)
  }
}

function compareContents(before: string, after: string): 'equal' | 'different' | 'notExecutable' {
  if (before === executableMark + after) return 'notExecutable'
  return before === after || executableMark + before === after ? 'equal' : 'different'
}

/** Yields each path of either manifest once, with what has happened to it. */
async function* mergeEntries(before: FileManifest, after: FileManifest) {
  const laterEntries = readEntries(after)
  const readLater = async (): Promise<Entry | undefined> => (await laterEntries.next()).value
  let later = await readLater()
  for await (const { path, content } of readEntries(before)) {
    for (; later !== undefined && later.path < path; later = await readLater()) yield [later.path, 'added'] as const
    if (later?.path === path) {
      yield [path, compareContents(content, later.content)] as const
      later = await readLater()
    } else yield [path, 'missing'] as const
  }
  for (; later !== undefined; later = await readLater()) yield [later.path, 'added'] as const
}

/**
 * Each file belongs to the innermost of `folders` that contains it, if any. The examples are not redacted.
 * @param databases the SQLite databases that are compared by their rows. Each counts as one equal file.
 */
export async function compareFiles(
  before: FileManifest,
  after: FileManifest,
  folders: readonly string[],
  databases: readonly string[] = [],
): Promise<readonly ComparedFolder[]> {
  const companions = new Set(databases.flatMap((path) => companionSuffixes.map((suffix) => path + suffix)))
  const compared = folders.map((path): ComparedFolder => ({
    path,
    total: 0,
    missing: 0,
    different: 0,
    added: 0,
    examples: {},
  }))
  const innermost = compared.toSorted((left, right) => right.path.length - left.path.length)
  for await (const [bytes, change] of mergeEntries(before, after)) {
    const path = Buffer.from(bytes, 'latin1').toString()
    const folder = innermost.find((candidate) => isWithinPath(candidate.path, path))
    if (folder === undefined || companions.has(path)) continue
    if (change !== 'added') folder.total += 1
    if (change === 'equal' || databases.includes(path)) continue
    folder[change] = (folder[change] ?? 0) + 1
    folder.examples[change] ??= path
  }
  return compared
}
