// Locks on a world, managed by its WAN container. Each lock is tied to a TCP connection, so it is released when the
// owner's process dies.
import { z } from 'zod'

/** `driver` is taken by commands that change the world; `watchdog` by the process that cleans up after their crash. */
export const lockNames = ['driver', 'watchdog'] as const
export type LockName = (typeof lockNames)[number]

export const lockOwner = z.strictObject({
  /** A random ID with which the owner reclaims the lock after reconnecting. */
  id: z.string().min(8).max(64),
  /** The command being run, such as `run region-loss`. */
  doing: z.string().max(500),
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

/**
 * `away`: the WAN restarted or was unreachable, and the owner has a few seconds to reconnect.
 * `dead`: the connection closed without a release. The next caller gets the lock and the previous owner's details.
 */
export type LockStatus =
  | { readonly state: 'free'; readonly holder: null }
  | { readonly state: 'held' | 'away' | 'dead'; readonly holder: LockOwner }

const lockStatus = z.union([
  z.strictObject({ state: z.literal('free'), holder: z.null() }),
  z.strictObject({ state: z.enum(['held', 'away', 'dead']), holder: lockOwner }),
])
/** GET /locks. */
export const locksReply = z.strictObject({ driver: lockStatus, watchdog: lockStatus })
export type LocksReply = z.infer<typeof locksReply>

/**
 * GET /locks/<name> with this `upgrade` header switches to newline-delimited JSON. The client first sends `take`. After
 * granting the lock, the WAN sends an empty line every second as a heartbeat. It expects none in return, so a frozen
 * owner keeps its lock.
 */
export const lockUpgrade = 'firedrill-lock'
export const lockHeartbeatMs = 1000

export const lockRequest = z.union([
  z.strictObject({ take: lockOwner }),
  z.strictObject({ release: z.literal(true) }),
  /** The owner receives no heartbeats and is about to reconnect. */
  z.strictObject({ away: z.literal(true) }),
])

export const lockResponse = z.union([
  /** `from` is the previous owner, if it died without releasing the lock. */
  z.strictObject({ taken: z.literal(true), from: lockOwner.nullable() }),
  /** Another process has the lock. The WAN closes the connection. */
  z.strictObject({ taken: z.literal(false), sight: lockStatus }),
  z.strictObject({ released: z.literal(true) }),
  /** The lock was revoked so that another process can take it. */
  z.strictObject({ ended: z.string() }),
])
export type LockResponse = z.infer<typeof lockResponse>

/** POST /locks/watchdog/end: revokes the lock of a watchdog that is being replaced. Returns `locksReply`. */
export const endWatchdogRequest = z.strictObject({ id: z.string(), by: z.string().max(1000) })

/** Persists the locks in the WAN container. It can be read even while the container is stopped. */
export const locksFile = '/var/lib/firedrill/wan/locks.json'
/** Null if the lock is free. */
const storedLock = z.strictObject({ state: z.enum(['held', 'dead']), holder: lockOwner }).nullable()
export const storedLocks = z.strictObject({
  driver: storedLock,
  watchdog: storedLock,
  /** Messages about faults that the watchdog healed. The next CLI command prints them. */
  healed: z.array(z.string()),
})
export type StoredLocks = z.infer<typeof storedLocks>

/** POST /healed stores a message from the watchdog. POST /healed/taken returns and clears the stored messages. */
export const healedNote = z.strictObject({ sentence: z.string().max(5000) })
export const healedReply = z.strictObject({ sentences: z.array(z.string()) })
