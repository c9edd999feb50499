import type Dockerode from 'dockerode'

export function loadDockerode(): typeof Dockerode

export function loadFileLocks(): {
  /** False if another open file holds the lock. A lock is released when its file is closed. */
  tryLock(fd: number): boolean
}
