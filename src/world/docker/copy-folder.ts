// Copies a folder between the volumes of two containers with cp. Docker's archive API is many times slower, so it is
// used only to transfer the copy to another Docker host.
import { posix } from 'node:path'
import type Dockerode from 'dockerode'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError } from '#util/errors.ts'
import { runInContainer } from './docker-output.ts'
import { freeze, thaw } from './freeze.ts'
import { type FolderOwner, remount, startIdleContainer } from './remount.ts'

const copyTimeoutMs = 30 * 60_000

const emptyFolder = 'mkdir -p "$1"; find "$1" -mindepth 1 -delete'
/**
 * The first pass copies while the source container runs, so errors about vanished files are ignored. /began marks its
 * start, backdated by 5 s to allow for coarse timestamps and for writes that were in progress.
 */
const firstPass = 'touch -d "5 seconds ago" /began; cp -aT --reflink=auto "$1" "$2" || :'
/**
 * The second pass runs while the source is paused. It deletes each copied file that is incomplete, or whose original
 * has changed or vanished since /began, and then copies all missing files.
 */
const secondPass = String.raw`
  export LC_ALL=C
  list() { find . -type d -printf '- %p\0' -o "$@" -printf '%s %p\0' | sort -z; }
  cd "$1"; list ! -cnewer /began >/unchanged
  cd "$2"; list | comm -z -23 - /unchanged | cut -z -d ' ' -f 2- | xargs -0 rm -rf
  cp -aT --reflink=auto --update=none "$1" "$2"`

interface FolderCopy {
  readonly from: FolderOwner
  readonly to: FolderOwner
  readonly path: string
  /** An image that has GNU coreutils and findutils, and exists on both engines. */
  readonly image: string
}

/** Starts an idle container with these mounts, and returns a function that runs a script in it. */
async function startTool(
  cleanup: AsyncDisposableStack,
  owner: FolderOwner,
  { image, path }: FolderCopy,
  mounts: Dockerode.MountConfig,
) {
  const container = await startIdleContainer(cleanup, owner, image, { Mounts: mounts })
  async function run(script: string, ...folders: readonly string[]): Promise<void> {
    const limits = { what: `${path} was not copied`, limitMs: copyTimeoutMs, variables: [], maxBytes: undefined }
    const { exitCode, stderr } = await runInContainer(container, ['sh', '-ec', script, 'sh', ...folders], limits)
    if (exitCode !== 0) throw new EnvironmentError(`cannot copy ${path}: ${lastLines(stderr, 2)}`)
  }
  return { container, run }
}

/**
 * Replaces the contents of the folder in `to` with those that `from` has at one moment. `from` is paused only while the
 * files that changed during a first pass are copied again.
 * @throws EnvironmentError
 */
export async function copyFolder(copy: FolderCopy): Promise<void> {
  const { from, to, path } = copy
  const [source, destination] = await Promise.all([remount(from, path, '/from'), remount(to, path, '/to')])
  const isLocal = from.docker === to.docker
  // If the destination is on another Docker host, copy to a local anonymous volume first, so that the source need not
  // stay paused during the transfer.
  const target = isLocal ? destination.mount : ({ Type: 'volume', Source: '', Target: '/to' } as const)
  await using cleanup = new AsyncDisposableStack()
  const tool = await startTool(cleanup, from, copy, [{ ...source.mount, ReadOnly: true }, target])
  await tool.run(emptyFolder, destination.folder)
  await tool.run(firstPass, source.folder, destination.folder)
  const owner = from.docker.getContainer(from.id)
  try {
    await freeze(owner)
    await tool.run(secondPass, source.folder, destination.folder)
  } finally {
    await thaw(owner)
  }
  if (isLocal) return
  const receiver = await startTool(cleanup, to, copy, [destination.mount])
  await receiver.run(emptyFolder, destination.folder)
  const archive = await tool.container.getArchive({ path: destination.folder })
  await receiver.container.putArchive(archive, { path: posix.dirname(destination.folder) })
}
