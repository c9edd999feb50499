// Identifies this process as a lock owner, and checks whether another owner's process is still running.
import { createHash, randomUUID } from 'node:crypto'
import { readlinkSync } from 'node:fs'
import { hostname } from 'node:os'
import type { LockOwner } from '#schema/world/locks.ts'
import { tryReadFile } from '#util/files.ts'
import { checkout, userName } from '../host/checkout.ts'
import { isAlive, processStat } from '../host/process-lock.ts'

/** @param doing description shown to other commands, e.g. `run region-loss` */
export function createLockOwner(doing: string): LockOwner {
  return {
    id: randomUUID(),
    doing: doing.slice(0, 500),
    user: userName(),
    pid: process.pid,
    host: hostname(),
    machine: thisMachine(),
    started: processStat(process.pid).started,
    checkout,
    since: new Date().toISOString(),
  }
}

/** Returns `unknown` for a process on another machine. */
export function ownerProcessState({ machine, pid, started }: LockOwner): 'lives' | 'gone' | 'unknown' {
  if (machine !== thisMachine()) return 'unknown'
  if (!isAlive(pid)) return 'gone'
  const actualStart = processStat(pid).started
  // A different start time means that the PID was reused. If it is unreadable, assume that the owner is alive.
  return started !== null && actualStart !== null && actualStart !== started ? 'gone' : 'lives'
}

/** Example: `"run region-loss" of user x, process 12 on host h in /checkout (since 12:03:04)`. */
export function describeLockOwner({ doing, user, pid, host, checkout, since }: LockOwner): string {
  const at = new Date(since)
  const time = Number.isNaN(at.getTime()) ? since : at.toTimeString().slice(0, 8)
  const text = `${JSON.stringify(doing)} of user ${user}, process ${pid} on host ${host} in ${checkout} (since ${time})`
  // The fields are untrusted, so replace terminal control characters.
  return text.replaceAll(/\p{Cc}/gu, '?')
}

/** Identifies the host, boot and PID namespace. Independent of the wall clock and the user. */
function thisMachine(): string {
  const boot = tryReadFile('/proc/sys/kernel/random/boot_id')?.trim() ?? ''
  return createHash('sha256').update(`${hostname()}\n${boot}\n${pidNamespace()}`).digest('hex').slice(0, 32)
}

/** This process's PID namespace. PIDs are comparable only within one. */
function pidNamespace(): string {
  try {
    return readlinkSync('/proc/self/ns/pid')
  } catch {
    return ''
  }
}
