// Type declarations for the part of fs-native-extensions that is used here. A lock is released when its file is closed.
declare module 'fs-native-extensions' {
  /** False if another open file holds the lock. */
  export function tryLock(fd: number): boolean
}
