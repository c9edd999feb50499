// File locks between processes on this machine. The kernel releases a lock when its process exits for any reason.
import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { z } from 'zod'
import { pause, pollFor } from '#util/wait.ts'
import { parseJson } from '#util/parse-json.ts'
import { loadFileLocks } from './lazy-libraries.cjs'
import { tryReadFile } from '#util/files.ts'

const ownerShape = z.object({ pid: z.number().int().positive(), doing: z.string(), since: z.string() })
export type FileLockOwner = z.infer<typeof ownerShape>

export interface ProcessLock extends AsyncDisposable {
  release(): Promise<void>
}

export type LockAttempt =
  | { readonly taken: true; readonly lock: ProcessLock }
  | { readonly taken: false; readonly holder: FileLockOwner }

/** How long to wait for a new owner to write its details. It may never do so if the disk is full. */
const namedWithinMs = 5000
const nameless: FileLockOwner = { pid: 1, doing: 'unknown: its file is empty', since: 'unknown' }

/**
 * Locks the file until `release` or process exit. `doing` is shown to other processes, e.g. `build images`.
 * @throws Error if the file can't be written
 */
export async function tryLock(path: string, doing: string): Promise<LockAttempt> {
  mkdirSync(dirname(path), { recursive: true })
  const attempt = async (): Promise<LockAttempt | null> => {
    const file = openSync(path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW, 0o600)
    if (loadFileLocks().tryLock(file) && isAt(path, file)) {
      writeName(path, file, { pid: process.pid, doing, since: new Date().toISOString() })
      return { taken: true, lock: held(path, file) }
    }
    closeSync(file)
    const owner = readOwner(path)
    if (owner !== null && isAlive(owner.pid)) return { taken: false, holder: owner }
    // The lock was released after the file was opened, or the new owner has not written its details yet.
    return null
  }
  return (await pollFor(attempt, namedWithinMs, 5)) ?? { taken: false, holder: readOwner(path) ?? nameless }
}

/** Releases the lock if the write fails, so that no process waits for an unidentified owner. */
function writeName(path: string, file: number, owner: FileLockOwner): void {
  try {
    ftruncateSync(file)
    writeSync(file, JSON.stringify(owner), 0)
  } catch (error) {
    rmSync(path, { force: true })
    closeSync(file)
    throw error
  }
}

/** `dead` means that the owner exited without releasing the lock. */
export type FileLockState =
  | { readonly state: 'free'; readonly holder: null }
  | { readonly state: 'held' | 'dead'; readonly holder: FileLockOwner }

export async function inspectFileLock(path: string): Promise<FileLockState> {
  const inspect = async (): Promise<FileLockState | null> => {
    let file: number
    try {
      file = openSync(path, 'r+')
    } catch {
      return { state: 'free', holder: null }
    }
    try {
      if (loadFileLocks().tryLock(file)) {
        const owner = isAt(path, file) ? readOwner(path) : null
        return owner === null ? { state: 'free', holder: owner } : { state: 'dead', holder: owner }
      }
    } finally {
      closeSync(file)
    }
    const owner = readOwner(path)
    // If the recorded owner is dead, another process is inspecting the lock or has only just acquired it. Retry.
    if (owner !== null && isAlive(owner.pid)) return { state: 'held', holder: owner }
    return null
  }
  return (await pollFor(inspect, namedWithinMs, 5)) ?? { state: 'held', holder: readOwner(path) ?? nameless }
}

/** False if the file was removed meanwhile, as a release does, and perhaps recreated. */
function isAt(path: string, file: number): boolean {
  return statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(file).ino
}

/** Fields 3 and 22 of `stat`; the start time is in ticks since boot. The command name before them may contain spaces. */
export function processStat(pid: number): { readonly isZombie: boolean; readonly started: string | null } {
  const text = tryReadFile(`/proc/${pid}/stat`) ?? ''
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  return { isZombie: fields[0] === 'Z', started: fields[19] ?? null }
}

/**
 * False for a PID of zero or less, which `kill` would interpret as a process group or as all processes. Also false for
 * a zombie, which `kill` still finds: the init process of a container may reap an orphan late, or never.
 */
export function isAlive(pid: number): boolean {
  if (!Number.isInteger(pid) || pid <= 0 || processStat(pid).isZombie) return false
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}

/** Returns null if the file is missing, empty or invalid. */
function readOwner(path: string): FileLockOwner | null {
  return ownerShape.safeParse(parseJson(tryReadFile(path))).data ?? null
}

function held(path: string, file: number): ProcessLock {
  // Remove the file before unlocking it. Afterwards, another process could own it.
  const onExit = (): void => rmSync(path, { force: true })
  process.once('exit', onExit)
  let isHeld = true
  const release = async (): Promise<void> => {
    if (!isHeld) return
    isHeld = false
    process.removeListener('exit', onExit)
    onExit()
    closeSync(file)
  }
  return { release, [Symbol.asyncDispose]: release }
}

/** Waits for the lock until `signal` aborts. Calls `onWait` once if another process has the lock. */
export async function waitForLock(
  path: string,
  doing: string,
  onWait?: (owner: FileLockOwner) => void,
  signal?: AbortSignal,
): Promise<ProcessLock> {
  let hasNotified = false
  for (;;) {
    const attempt = await tryLock(path, doing)
    if (attempt.taken) return attempt.lock
    if (!hasNotified) onWait?.(attempt.holder)
    hasNotified = true
    signal?.throwIfAborted()
    await pause(200)
  }
}
