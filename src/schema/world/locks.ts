// Locks on a world: leases that its WAN container stores (contributing/world.md#locks).
import { z } from 'zod'

/** `driver` is taken by commands that change the world; `watchdog` by the process that cleans up after their crash. */
export const lockNames = ['driver', 'watchdog'] as const
export type LockName = (typeof lockNames)[number]

export const lockOwner = z.strictObject({
  /** A random ID with which the owner renews and releases its lease. */
  id: z.string().min(8).max(64),
  /** The command being run, such as `run region-loss`. */
  doing: z.string().max(500),
  /**
   * `drill`: the owner runs a drill, which records manually injected faults, so those are allowed. `lifecycle`: the
   * owner is starting or removing the world.
   */
  purpose: z.enum(['drill', 'lifecycle']).optional(),
  user: z.string().max(200),
  pid: z.number().int().positive(),
  host: z.string().max(300),
  /** Identifies the host, boot and PID namespace. PIDs are comparable only if this value is equal. */
  machine: z.string().max(300),
  /** The process start time in a platform-specific format; null if unavailable. */
  started: z.string().max(100).nullable(),
  checkout: z.string().max(5000),
  /** Wall-clock time, for display only. */
  since: z.string().max(40),
})
export type LockOwner = z.infer<typeof lockOwner>

/** `dead`: the owner did not release the lock, and the next caller may take it over. */
export type LockStatus =
  | { readonly state: 'free'; readonly holder: null }
  | { readonly state: 'held' | 'dead'; readonly holder: LockOwner }
export type LocksReply = Readonly<Record<LockName, LockStatus>>

export const leaseRenewalMs = 1000
export const leaseDurationS = 15

/** `ageS` is the time since the last renewal, counting only the time in which the WAN was running. */
const lease = z.strictObject({ holder: lockOwner, renewals: z.number(), ageS: z.number() })
export type Lease = z.infer<typeof lease>

/** GET /locks. */
export const leasesReply = z.record(z.enum(lockNames), lease.nullable())
/** POST /locks/NAME/acquire succeeds if the lock is free, or if the lease `replaces` has not been renewed since it was read. */
export const acquireRequest = z.strictObject({ holder: lockOwner, replaces: lease.nullable() })
/** POST /locks/NAME/renew succeeds, even after expiry, until the lease is replaced or released. */
export const renewLeaseRequest = z.strictObject({ id: z.string() })
/** POST /locks/NAME/release. A process that revokes another's lease gives a `reason`, which the owner receives as `revoked`. */
export const releaseRequest = z.strictObject({ id: z.string(), reason: z.string().optional() })
/** The lease after any of these three requests. */
export const leaseReply = z.strictObject({ lease: lease.nullable(), revoked: z.string().optional() })
export type LeaseReply = z.infer<typeof leaseReply>

/** Persists the locks in the WAN container. It can be read even while the container is stopped. */
export const locksFile = '/var/lib/firedrill/wan/locks.json'
export const storedLocks = z.strictObject({
  driver: lockOwner.nullable(),
  watchdog: lockOwner.nullable(),
  /** Messages about faults that the watchdog healed. The next CLI command prints them. */
  healed: z.array(z.string()),
})
export type StoredLocks = z.infer<typeof storedLocks>

/** POST /healed stores a message from the watchdog. POST /healed/taken returns and clears the stored messages. */
export const healedNote = z.strictObject({ sentence: z.string().max(5000) })
export const healedReply = z.strictObject({ sentences: z.array(z.string()) })
