// The watchdog of one `command` fault. It inherits the drill's environment, which no file may contain, and runs both
// commands. It heals when the fault expires, on SIGTERM, or when the drill disconnects, on purpose or by dying.
import { once } from 'node:events'
import { redactor } from '#util/secrets.ts'
import { waitForLock } from '#world/host/process-lock.ts'
import {
  type CommandEntry,
  lockOf,
  runFaultCommand,
  runHealCommand,
  writeCommandEntry,
} from '../faults/command-ledger.ts'

/** The drill's first message. Each later one renews the lease. */
export interface CommandRequest {
  readonly entry: CommandEntry
  readonly inject: string
  readonly secrets: readonly string[]
  readonly expiresInMs: number
}

/** The callback ignores the error of a drill that has died. */
const reply = (failure: string | null) => process.send?.({ failure }, () => {})

const ending = new AbortController()
const ended = once(ending.signal, 'abort')
for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP']) process.on(event, () => ending.abort())
reply(null)
const [{ entry, inject, secrets, expiresInMs }] = (await once(process, 'message')) as [CommandRequest]
const expiry = setTimeout(() => ending.abort(), expiresInMs)
process.on('message', () => expiry.refresh())
const redact = redactor(secrets)
await waitForLock(lockOf(entry.id), 'watchdog')
if (!ending.signal.aborted) {
  writeCommandEntry(entry, redact)
  reply(await runFaultCommand(inject, entry, redact, ending.signal))
  await ended
  await runHealCommand(entry, redact)
}
process.exit(0)
