// The ledger of `command` faults: a file for each fault that may be active. It survives every process and a reboot.
// Only the owner of an entry's lock runs its commands, and it records a heal before starting it, so none runs twice.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { open, readdir } from 'node:fs/promises'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { z } from 'zod'
import { withVersion } from '#schema/migrations/index.ts'
import { formatMs } from '#schema/values.ts'
import { loadHostConfig } from '#util/config.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import type { Redact } from '#util/secrets.ts'
import { readStoredFile } from '#util/stored-file.ts'
import { pause } from '#util/wait.ts'
import { faultsFolder, firedrill } from '#world/host/checkout.ts'
import { killProcessGroup } from '#world/host/detached.ts'
import { type FileLockOwner, inspectFileLock, waitForLock } from '#world/host/process-lock.ts'
import { quoteOutput } from '#util/quoted-output.ts'

const maxOutputBytes = 65_536
const healPollMs = 100

const commandEntry = z.object({
  id: z.string(),
  /** The heal command, which is redacted in the file. */
  heal: z.string(),
  cwd: z.string(),
  /** The names of the variables that the heal may depend on. Their values can be secrets, and are not stored. */
  variables: z.array(z.string()),
  withinMs: z.number(),
  /** The run that injected the fault, and the hosts of its topology. */
  system: z.object({ run: z.string(), hosts: z.array(z.string()) }).optional(),
  /** The value of `run --job`. */
  job: z.string().optional(),
  /** The reason why the heal has not succeeded. It is set from the start of the heal. */
  failure: z.string().optional(),
})
export type CommandEntry = z.infer<typeof commandEntry>

const fileOf = (id: string): string => join(faultsFolder, `${id}.json`)
export const lockOf = (id: string): string => join(faultsFolder, `${id}.lock`)
export const readCommandEntry = (id: string): Promise<CommandEntry | null> =>
  readStoredFile('command-fault', fileOf(id), commandEntry)

export function writeCommandEntry(entry: CommandEntry, redact: Redact): void {
  const file = fileOf(entry.id)
  const stored = withVersion('command-fault', { ...entry, heal: redact(entry.heal) })
  writeFileSync(`${file}.new`, JSON.stringify(stored), { mode: 0o600, flush: true })
  renameSync(`${file}.new`, file)
}

export const eraseCommandEntry = (id: string): void => rmSync(fileOf(id), { force: true })

/** Thrown if a fault may not have been healed. Only a person may decide to run the heal command again. */
export class FaultMayBeActive extends EnvironmentError {
  constructor({ id, heal, failure = 'was never run' }: CommandEntry) {
    super(
      `THE FAULT MAY STILL BE ACTIVE: the heal command of ${id} (${heal.trim()}) ${failure}. Nothing is injected until it is healed. Check the system, then run ${firedrill} fault heal ${id}; if it is already healed, add --mark-healed`,
    )
  }
}

/**
 * Runs a shell command in its own process group, which is killed only on a timeout or abort: a command that ends may
 * leave a server running. For the same reason, its output goes to an unlinked file and not to a pipe.
 * @returns null on success; otherwise a redacted phrase such as `exited with 1: ‹not found›`
 */
export async function runFaultCommand(
  command: string,
  { id, cwd, withinMs }: CommandEntry,
  redact: Redact,
  signal = AbortSignal.any([]),
): Promise<string | null> {
  const path = join(faultsFolder, `${id}.output`)
  await using output = await open(path, 'w+', 0o600).catch(() => open(devNull, 'w+'))
  rmSync(path, { force: true })
  // Unlike an argument, a variable is hidden from other users.
  const env = { ...loadHostConfig().environment, FIREDRILL_COMMAND: command }
  const child = spawn('/bin/sh', ['-ec', 'eval "$FIREDRILL_COMMAND"'], {
    cwd,
    env,
    detached: true,
    stdio: ['ignore', output.fd, output.fd],
  })
  const timeout = AbortSignal.timeout(Math.ceil(withinMs))
  try {
    await once(child, 'exit', { signal: AbortSignal.any([signal, timeout]) })
  } catch (error) {
    killProcessGroup(child)
    if (signal.aborted) return 'was interrupted'
    return timeout.aborted ? `timed out after ${formatMs(withinMs)}` : `did not start in ${cwd}: ${messageOf(error)}`
  }
  if (child.exitCode === 0) return null
  const position = Math.max(0, (await output.stat()).size - maxOutputBytes)
  const { buffer, bytesRead } = await output.read(Buffer.alloc(maxOutputBytes), { position })
  const text = redact(stripVTControlCharacters(buffer.toString('utf8', 0, bytesRead)))
  const excerpt = text
    .replaceAll(/[\s\p{Cc}]+/gu, ' ')
    .trim()
    .slice(-200)
  return `exited with ${child.exitCode ?? child.signalCode}${excerpt && `: ${quoteOutput(excerpt)}`}`
}

/** Removes the entry on success, and otherwise stores the failure. The caller must own the entry's lock. */
export async function runHealCommand(entry: CommandEntry, redact: Redact): Promise<void> {
  try {
    writeCommandEntry({ ...entry, failure: 'was started, but its result is unknown' }, redact)
  } catch {
    // A full disk must not prevent the heal.
  }
  const failure = await runFaultCommand(entry.heal, entry, redact)
  if (failure === null) eraseCommandEntry(entry.id)
  else writeCommandEntry({ ...entry, failure }, redact)
}

/**
 * Waits for the fault's watchdog to exit, and calls `heal` under the lock if the entry has remained.
 * @throws FaultMayBeActive if the entry still remains afterwards
 */
export async function settleCommandEntry(id: string, heal: (entry: CommandEntry) => Promise<void>): Promise<void> {
  await using _lock = await waitForLock(lockOf(id), 'fault heal')
  const before = await readCommandEntry(id)
  if (before !== null) await heal(before)
  const after = await readCommandEntry(id)
  if (after !== null) throw new FaultMayBeActive(after)
}

export interface LedgerCommand {
  readonly entry: CommandEntry
  /** The process that will heal the fault; null if the fault is abandoned or its heal has failed. */
  readonly owner: FileLockOwner | null
}

export async function listCommands(): Promise<readonly LedgerCommand[]> {
  const commands: LedgerCommand[] = []
  for (const name of await readdir(faultsFolder).catch(() => [])) {
    const id = name.replace(/\.json$/, '')
    if (id === name) continue
    const lock = await inspectFileLock(lockOf(id))
    const entry = await readCommandEntry(id)
    if (entry !== null) commands.push({ entry, owner: lock.state === 'held' ? lock.holder : null })
  }
  return commands
}

/**
 * Waits for the heal commands that are running, which their own timeouts limit.
 * @param run the name of the run whose own faults may be active; null before it has started
 * @throws FaultMayBeActive if any drill of this user has left a fault unhealed; EnvironmentError if another run has an
 * active fault on one of the hosts; Interrupted
 */
export async function requireHealedCommands(
  hosts: readonly string[],
  run: string | null,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const commands = await listCommands()
    const unhealed = commands.find(({ owner }) => owner === null)
    if (unhealed !== undefined) throw new FaultMayBeActive(unhealed.entry)
    const concurrent = commands.find(
      ({ entry: { system, failure } }) =>
        failure === undefined && system?.run !== run && system?.hosts.some((host) => hosts.includes(host)),
    )
    if (concurrent !== undefined)
      throw new EnvironmentError(
        `another drill's fault ${concurrent.entry.id} is active on this system, so nothing is injected; wait until that drill has ended`,
      )
    if (commands.every(({ entry }) => entry.failure === undefined)) return
    await pause(healPollMs, signal)
  }
}
