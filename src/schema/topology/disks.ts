// Real disks: each volume of a region is an ext4 file system on a loop device (contributing/fault-injection.md#real-disks).
import { z } from 'zod'
import { memorySize } from '../values.ts'
import { includesTarget, type Service, type Target } from './service.ts'

export const defaultDiskSize = '1GiB'

/** The part of every stack's topology that selects real disks. */
export const diskSettings = z.object({
  disks: memorySize
    .pipe(
      z
        .number()
        .min(32 * 2 ** 20, 'expected a disk of at least 32MiB')
        .max(2 ** 40, 'expected a disk of at most 1024GiB'),
    )
    .optional()
    .meta({
      description:
        'Put each volume on a real disk of this size, such as `1GiB`, so that `power-loss` discards unsynced data. A runbook with a disk fault sets this automatically.',
    }),
})

/** The container that holds the loop devices of a world. */
export const diskKeeper: Service = {
  site: null,
  service: 'firedrill-disks',
  kind: 'disks',
  linkClass: 'app',
  role: 'service',
  port: null,
  hostname: 'firedrill-disks',
  image: 'disks',
}

/** A volume that only services of one region use, apart from jobs. */
export interface Disk {
  /** Unique in its world. */
  readonly name: string
  /** The disk's mount point in a service that writes to it. */
  readonly path: string
  /** The services that mount it, even read-only. */
  readonly users: readonly Target[]
  /** True if it began as a copy of a bind-mounted folder. */
  readonly isCopy?: boolean
}

/**
 * Whether a disk fault leaves a disk untouched. This is so for a copy of a bind-mounted folder that the fault's targets
 * share with another service, because such a folder usually holds configuration.
 */
export function isSpared({ isCopy, users }: Disk, targets: readonly Target[]): boolean {
  return isCopy === true && users.some((user) => !includesTarget(targets, user))
}

/** `cut`: all I/O fails. `frozen`: writes block. `full`: a file has taken all free space. */
export const diskCondition = z.enum(['healthy', 'cut', 'frozen', 'full'])
export type DiskState = Disk & { readonly condition: z.infer<typeof diskCondition> }

/**
 * Operations on real disks. Each method applies to all disks that any of the targets can write to, and does nothing in
 * a world without real disks. Destructive methods skip the disks for which `isSpared` is true. All methods are
 * idempotent, and throw an EnvironmentError on failure.
 */
export interface Disks {
  list(targets: readonly Target[]): Promise<readonly Disk[]>
  /** Asks the kernel. This starts a container, which takes about a second. */
  state(targets: readonly Target[]): Promise<readonly DiskState[]>
  /** Fails all further I/O, so that unsynced data never reaches the disk. Also ends a freeze. */
  cut(targets: readonly Target[]): Promise<void>
  /** Reconnects the disks that are cut. All their users must be stopped. */
  restore(targets: readonly Target[]): Promise<void>
  /** Replaces the disks with ones that hold only the image's files, like new volumes. All their users must be stopped. */
  wipe(targets: readonly Target[]): Promise<void>
  /** Allocates all free space to a hidden file. */
  fill(targets: readonly Target[]): Promise<void>
  /** Removes the file that `fill` created, and also ends a freeze. Fails on a disk that is cut. */
  free(targets: readonly Target[]): Promise<void>
  /** Syncs, and then blocks all writes. A blocked process cannot end, so `kill`, `stop` and `pause` thaw first. */
  freeze(targets: readonly Target[]): Promise<void>
  thaw(targets: readonly Target[]): Promise<void>
  sync(targets: readonly Target[]): Promise<void>
}
