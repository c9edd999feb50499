// Detects a file of the wrong kind, such as a compose file given as a runbook. Without this check, the user would get a
// schema error for each of its keys.
import type { Document } from 'yaml'
import { shellQuote } from '#util/shell-quote.ts'
import { firedrill } from '#world/host/checkout.ts'
import { RunbookInvalid } from './problems.ts'

const kinds = [
  { name: 'runbook', keys: ['method', 'cases', 'title'], usage: `To run it, type: ${firedrill} run` },
  {
    name: 'topology',
    keys: ['compose', 'external', 'regions', 'stack', 'pattern'],
    usage: `To use it, type: ${firedrill} run RUNBOOK --topology`,
  },
  {
    name: 'compose file',
    keys: ['services', 'include'],
    usage: `To set up a drill for it, type: ${firedrill} init --from`,
  },
]

/** @throws RunbookInvalid */
export function refuseOtherFile(file: string, document: Document, expected: 'runbook' | 'topology'): void {
  const matching = kinds.filter(({ keys }) => keys.some((key) => document.has(key)))
  const [kind] = matching
  if (kind !== undefined && matching.every(({ name }) => name !== expected))
    throw new RunbookInvalid([
      `${file}:1:1: the file is a ${kind.name}, not a ${expected}. ${kind.usage} ${shellQuote(file)}`,
    ])
}
