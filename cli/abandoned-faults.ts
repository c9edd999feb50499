// Reports and heals the `command` faults whose heal failed, or whose watchdog died with the drill.
import {
  type CommandEntry,
  FaultMayBeActive,
  listAbandonedCommands,
  runHealCommand,
  settleCommandEntry,
} from '#chaos/faults/command-ledger.ts'
import { environmentExitCode, messageOf } from '#runtime/errors.ts'
import { findVariableSecrets, isSensitiveName, redactor } from '#runtime/secrets.ts'
import { hostConfig, printEntry, printNotice } from './shared.ts'

export async function reportAbandonedFaults(): Promise<void> {
  for (const entry of await listAbandonedCommands()) printNotice(new FaultMayBeActive(entry).message)
}

async function healFromThisShell(entry: CommandEntry): Promise<void> {
  const { environment } = hostConfig()
  const missing = entry.variables.filter((name) => environment[name] === undefined).join(', ')
  if (missing !== '') throw new FaultMayBeActive({ ...entry, failure: `needs the drill's values of ${missing}` })
  if (entry.heal.includes('***'))
    throw new FaultMayBeActive({ ...entry, failure: 'has a secret that was not stored, so only you can run it' })
  const used = Object.entries(environment).filter(([name]) => entry.variables.includes(name) || isSensitiveName(name))
  await runHealCommand(entry, redactor(findVariableSecrets(used, [])))
}

/**
 * @param named heal only this fault, even if its heal command has run before
 * @returns false if there is no such fault
 */
export async function healAbandonedFaults(named: string | undefined): Promise<boolean> {
  const entries = (await listAbandonedCommands()).filter(({ id }) => named === undefined || id === named)
  for (const { id } of entries) {
    try {
      await settleCommandEntry(id, async (entry) => {
        if (id === named || entry.failure === undefined) await healFromThisShell(entry)
      })
      printEntry(`healed: command fault ${id}`)
    } catch (error) {
      printNotice(messageOf(error))
      process.exitCode = environmentExitCode
    }
  }
  return entries.length > 0
}
