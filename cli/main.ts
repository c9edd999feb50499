// The front door: parses the command line, runs one command, and turns every failure into one clear line and an exit code.
import { checkout } from '#world/host/checkout.ts'
import { environmentExitCode } from '#world/host/environment-error.ts'
import { giveBack } from '#world/host/give-back.ts'
import { wordsOf } from './error-words.ts'
import { runCommand } from './run-command.ts'

/** Why standard output can't be written, once that was tried: its reader has gone, or the disk is full. */
let unwritable: Error | null = null
process.stdout.on('error', (error) => {
  unwritable ??= error
})
// That nobody reads what is said must not end a drill before it has healed.
process.stderr.on('error', () => {})

await runCommand(process.argv.slice(2))
await giveBack(checkout).catch((error: unknown) => {
  process.stderr.write(`firedrill: what root made here stays root's: ${wordsOf(error)}\n`)
})
// Whatever is still on its way is written, or has failed, when this is called back.
await new Promise<void>((resolve) => {
  process.stdout.write('', () => setImmediate(resolve))
})
if (unwritable !== null) {
  process.stderr.write(
    `firedrill: standard output can't be written (${String(unwritable)}), so the result is not shown\n`,
  )
  process.exitCode = environmentExitCode
}
// Connections that are kept for reuse must not keep a finished command alive.
process.exit()
