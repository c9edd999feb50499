// One fault from ledger to proof, and back: the ledger entry is written first and erased last.
import type { FaultSpec } from '#protocol/faults.ts'
import type { LedgerEntry } from '#protocol/wan.ts'
import { DockerSilent } from '#world/docker/docker-client.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { standbysOf } from '#world/view/sizes.ts'
import { messageOf } from '#runtime/message-of.ts'
import { FaultBroken, FaultImpossible, NothingToBreak, type Effect } from './fault.ts'
import { handlerOf } from './library.ts'
import { conflictIn, heldByOthers, heldByProvisioner, standbyConflict, type Holder } from './holds.ts'
import { lastsMs, leaseMs } from './lease.ts'
import {
  clockNs,
  eraseLedger,
  markHealing,
  readLedger,
  readLedgerHistory,
  renewLedger,
  writeLedger,
} from '#world/view/wan-calls.ts'

export interface InjectedFault {
  readonly entry: LedgerEntry
  readonly effect: Effect
}

/** Why this world, or the machine that it runs on, can't do the fault; null if it can. */
export async function impossibleHere(world: RunningWorld, spec: FaultSpec): Promise<string | null> {
  const unsupported = (await world.unsupportedFaults()).find(({ kind }) => kind === spec.kind)
  return unsupported?.reason ?? (await handlerOf(spec.kind).impossible?.(world, spec)) ?? null
}

/** A fault whose time is over is healed within seconds. */
const overWithinMs = 30_000
const eraseWithinMs = 10_000
const lookEveryMs = 250

/** Why it can't be done beside what is in force. What is over, or is being healed, is waited for. */
async function conflictNow(world: RunningWorld, wanted: Holder): Promise<string | null> {
  const deadline = performance.now() + overWithinMs
  for (;;) {
    const entries = await readLedger(world)
    const conflict = conflictIn(world.topology, entries, wanted)
    if (conflict === null) return null
    const nowNs = await clockNs(world)
    const lasting = entries.filter((each) => each.healing !== true && BigInt(each.expiresNs) > nowNs)
    if (conflictIn(world.topology, lasting, wanted) !== null || performance.now() > deadline) return conflict
    await new Promise((resolve) => setTimeout(resolve, lookEveryMs))
  }
}

/** Of a fault that was not injected. @throws Error that names the entry if it stays, since others take it for a fault */
async function forget(world: RunningWorld, id: string): Promise<void> {
  const deadline = performance.now() + eraseWithinMs
  for (;;) {
    try {
      return await eraseLedger(world, id)
    } catch (error) {
      if (performance.now() > deadline)
        throw new Error(
          `${messageOf(error)}; ${id} was not injected and may stand in the ledger: ./firedrill heal ${id} --world ${world.name}`,
          { cause: error },
        )
    }
    await new Promise((resolve) => setTimeout(resolve, lookEveryMs))
  }
}

/**
 * Writes the ledger, then injects. Proof is asked for separately, since it may take seconds. Without a planned end (`for`) it ends
 * after `leaseMs` unless it is renewed.
 * @throws NothingToBreak, FaultImpossible: nothing was done
 * @throws FaultBroken if it could not be injected; what had been done by then is taken back first
 */
export async function injectFault(world: RunningWorld, drill: string, spec: FaultSpec): Promise<InjectedFault> {
  const handler = handlerOf(spec.kind)
  const id = `${drill}.${spec.id}`
  const refuse = (reason: string | null): void => {
    if (reason !== null) throw new FaultImpossible(`${spec.kind} of ${spec.target} can't be done: ${reason}`)
  }
  refuse(await impossibleHere(world, spec))
  refuse(standbyConflict(world.topology, await standbysOf(world), spec))
  refuse(await conflictNow(world, { ...spec, id }))
  const seen = (await handler.survey?.(world, spec)) ?? {}
  const nowNs = await clockNs(world)
  const entry: LedgerEntry = {
    id,
    drill,
    kind: spec.kind,
    target: spec.target,
    detail: { ...handler.detail(world.topology, spec), ...seen },
    injectedNs: nowNs.toString(),
    expiresNs: (nowNs + BigInt(Math.round(lastsMs(spec))) * 1_000_000n).toString(),
    ...(spec.for === undefined ? { leased: true } : {}),
  }
  try {
    await writeLedger(world, entry)
    // Another may have been written at the same time: then the later one yields.
    refuse(conflictIn(world.topology, await entriesBefore(world, id), { ...spec, id }))
  } catch (error) {
    await forget(world, id)
    throw error
  }
  try {
    return { entry, effect: await handler.inject(world, entry) }
  } catch (error) {
    if (error instanceof NothingToBreak) {
      await forget(world, entry.id)
      throw error
    }
    const left = await takeBack(world, entry, error)
    const lastNs = await clockNs(world).catch(() => nowNs)
    const help = `it could not be taken back either (${left}): ./firedrill heal --world ${world.name}`
    const words = left === null ? messageOf(error) : `${messageOf(error)}; ${help}`
    const isUndone = left === null
    throw new FaultBroken(words, { effect: { firstNs: nowNs, lastNs }, isUndone, entry }, error)
  }
}

/** @returns what is left of it, null: nothing. What Docker has not answered it may still do: the entry stays, for the guard to heal it. */
async function takeBack(world: RunningWorld, entry: LedgerEntry, error: unknown): Promise<string | null> {
  if (error instanceof DockerSilent) return 'Docker may still do it'
  return healFault(world, entry)
    .then(() => null)
    .catch((resists: unknown) => messageOf(resists))
}

async function entriesBefore(world: RunningWorld, id: string): Promise<readonly LedgerEntry[]> {
  const entries = await readLedger(world)
  return entries.slice(
    0,
    Math.max(
      0,
      entries.findIndex((each) => each.id === id),
    ),
  )
}

const healAgainMs = 5000

/** @throws FaultUnproven */
export function proveFault(world: RunningWorld, entry: LedgerEntry): Promise<string> {
  return handlerOf(entry.kind).prove(world, entry)
}

/**
 * Prolongs a fault that has no planned end. One that has ended stays so, and so do flapping turns and the order of changes.
 * @returns false if the ledger does not have it any more
 * @throws Error if the WAN, or who else carries it out, does not answer
 */
export async function renewFault(world: RunningWorld, entry: LedgerEntry): Promise<boolean> {
  const renewed = await renewLedger(world, entry.id, leaseMs)
  if (renewed) await handlerOf(entry.kind).renew?.(world, entry, leaseMs)
  return renewed
}

export interface HealedFault {
  /** What shows that it has gone. */
  readonly proof: string
  /** When it had gone: as the very thing says, else when it was seen. */
  readonly atNs: bigint
}

/** Null: the ledger never had it, or has it. What is like it by now is somebody else's fault. */
async function healedByOthers(world: RunningWorld, { id, injectedNs }: LedgerEntry): Promise<HealedFault | null> {
  const { past } = await readLedgerHistory(world)
  const gone = past.findLast(({ entry }) => entry.id === id && entry.injectedNs === injectedNs)
  return gone === undefined ? null : { proof: 'it was healed before', atNs: BigInt(gone.goneNs) }
}

/**
 * Heals, waits until that shows, and erases the ledger entry. Works from the entry alone. What other faults hold is left to them.
 * @throws Error if it does not show within `withinMs`; the entry then stays
 */
export async function undoFault(world: RunningWorld, entry: LedgerEntry, withinMs = 60_000): Promise<HealedFault> {
  const deadline = performance.now() + withinMs
  const handler = handlerOf(entry.kind)
  const resists = (why: string, cause?: unknown): Error =>
    new Error(`fault ${entry.id} (${entry.kind} of ${entry.target}) does not heal: ${why}`, { cause })
  let healedMs = Number.NEGATIVE_INFINITY
  let goneNs: bigint | null = null
  for (;;) {
    let unanswered = ''
    // What has only just come back may not answer yet.
    const answered = <Answer>(asking: Promise<Answer>): Promise<Answer | null> =>
      asking.catch((error: unknown) => {
        unanswered = `; the last answer: ${messageOf(error)}`
        return null
      })
    const entries = await answered(markHealing(world, entry.id))
    const by =
      entries?.some(({ id }) => id === entry.id) === false ? await answered(healedByOthers(world, entry)) : null
    if (by !== null) return by
    const standbys = await answered(standbysOf(world))
    const isKnown = entries !== null && standbys !== null
    const held = new Map([
      ...heldByProvisioner(world.topology, standbys ?? []),
      ...heldByOthers(world.topology, entries ?? [], entry.id),
    ])
    // Again after a while: a container may have died only after heal had looked at it.
    if (isKnown && goneNs === null && performance.now() - healedMs > healAgainMs) {
      const healed = await handler.heal(world, entry, held).catch((error: unknown) => {
        throw resists(messageOf(error), error)
      })
      goneNs = healed ?? null
      healedMs = performance.now()
    }
    const proof = isKnown ? await answered(handler.isHealed(world, entry, held)) : null
    if (proof !== null) {
      const atNs = goneNs ?? (await clockNs(world))
      await eraseLedger(world, entry.id)
      return { proof, atNs }
    }
    if (performance.now() > deadline) throw resists(`waited ${withinMs / 1000} s${unanswered}`)
    await new Promise((resolve) => setTimeout(resolve, 200))
  }
}

/** As `undoFault`. @returns what shows that the fault has gone */
export async function healFault(world: RunningWorld, entry: LedgerEntry, withinMs?: number): Promise<string> {
  return (await undoFault(world, entry, withinMs)).proof
}
