// Formats the commands and the checks of the page for the person on call. Pure.
import type { ExecSpec } from '#schema/runbook/custom-steps.ts'
import { shellQuote } from '#util/shell-quote.ts'
import type { Condition } from '../operator/checks.ts'
import type { Instruction } from '../results.ts'

export type PageStep = Omit<Instruction, 'at'>

/** The time for which a check waits for services that are starting. */
export const startWithin = '5m'
/** The time for which a check waits for the users' requests to follow a change of the steering. */
export const trafficWithin = '30s'

/** A script gets no standard input in a drill, so it is read completely before it runs. */
export function withPrefix(prefix: string, command: ExecSpec['command']): string {
  if (typeof command !== 'string') return `${prefix} ${command.map(shellQuote).join(' ')}`
  const script = command.trimEnd()
  // A line END would end the here-document, and the rest of the script would run on the host.
  const fitsHereDocument = script.includes('\n') && !/^END/m.test(script)
  return fitsHereDocument
    ? `${prefix} sh -c "$(cat <<'END'\n${script}\nEND\n)"`
    : `${prefix} sh -c ${shellQuote(script)}`
}

export function checkCommand(world: string, condition: Condition, names: readonly string[], within?: string): string {
  const wait = within === undefined ? '' : ` --within ${within}`
  return `firedrill region check ${condition} ${names.join(' ')}${wait} --world ${world}`
}

/** The Markdown of a check. @param command exits with 0 only if the claim is true */
export const formatCheck = (claim: string, command: string): string => `${claim}\n\n\`\`\`sh\n${command}\n\`\`\``
