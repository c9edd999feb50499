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
/** The source stands still, and may be a single file. */
const onlyPass = '[ ! -d "$2" ] || find "$2" -mindepth 1 -delete; cp -aT --reflink=auto "$1" "$2"'

export interface MountedFolder {
  readonly to: FolderOwner
  readonly path: string
  /** An image that has GNU coreutils and findutils, and exists on both engines. */
  readonly image: string
}

interface FolderCopy extends MountedFolder {
  readonly from: FolderOwner
}

/** Starts an idle container with these mounts, and returns a function that runs a script in it. */
async function startTool(
  cleanup: AsyncDisposableStack,
  owner: FolderOwner,
  { image, path }: MountedFolder,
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
  const owner = from.docker.getContainer(from.id)
  if ((await owner.inspect()).State.Running) {
    await tool.run(emptyFolder, destination.folder)
    await tool.run(firstPass, source.folder, destination.folder)
    try {
      await freeze(owner)
      await tool.run(secondPass, source.folder, destination.folder)
    } finally {
      await thaw(owner)
    }
  } else await tool.run(onlyPass, source.folder, destination.folder)
  if (isLocal) return
  const receiver = await startTool(cleanup, to, copy, [destination.mount])
  await receiver.run(emptyFolder, destination.folder)
  const archive = await tool.container.getArchive({ path: destination.folder })
  await receiver.container.putArchive(archive, { path: posix.dirname(destination.folder) })
}

/** Runs a script with the folder as its argument. @param source a folder of this machine, which appears at /from */
async function runInFolder(mounted: MountedFolder, script: string, source?: string): Promise<void> {
  const { mount, folder } = await remount(mounted.to, mounted.path, '/to')
  const mounts: Dockerode.MountConfig = [{ ...mount, ReadOnly: false }]
  if (source !== undefined) mounts.push({ Type: 'bind', Source: source, Target: '/from', ReadOnly: true })
  await using cleanup = new AsyncDisposableStack()
  const tool = await startTool(cleanup, mounted.to, mounted, mounts)
  await tool.run(script, folder)
}

const share = 'chmod 777 "$1"'
/** The owners of files on this machine mean nothing in a container, so any user may read the copies. */
const fill = 'cp -aT --reflink=auto /from "$1"; find "$1" ! -type l ! -perm -444 -exec chmod a+rX {} +'

export const shareFolder = (mounted: MountedFolder): Promise<void> => runInFolder(mounted, share)

/** See `Containers.fillFolder`. */
export function fillFolder(mounted: MountedFolder, source: string | undefined): Promise<void> {
  return runInFolder(mounted, [emptyFolder, ...(source === undefined ? [] : [fill]), share].join('; '), source)
}
