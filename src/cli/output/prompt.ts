import { createInterface } from 'node:readline/promises'
import { toLogEntry } from '#schema/names.ts'
import { suspendLiveLine } from '#world/host/progress.ts'

export function canPrompt(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY
}

/** Asks a yes/no question. Ctrl-C interrupts the command; Ctrl-D means no. @throws the abort reason of `signal` */
export async function promptYesNo(question: string, signal: AbortSignal): Promise<boolean> {
  using _hidden = suspendLiveLine()
  const terminal = createInterface({ input: process.stdin, output: process.stderr })
  // In raw mode, Ctrl-C does not raise SIGINT.
  terminal.once('SIGINT', () => process.kill(process.pid, 'SIGINT'))
  try {
    return /^y(es)?$/i.test((await terminal.question(`${toLogEntry(question)} [y/N] `, { signal })).trim())
  } catch {
    signal.throwIfAborted()
    return false
  } finally {
    terminal.close()
  }
}
