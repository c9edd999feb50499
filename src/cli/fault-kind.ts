import { unsupportedFaults } from '#chaos/fault-schema.ts'
import { suggestWord } from '#plan/files/suggest-word.ts'
import { EnvironmentError } from '#util/errors.ts'
import { faultKinds } from '#chaos/library.ts'
import { firedrill } from '#world/host/checkout.ts'

/** @throws EnvironmentError if the fault kind is unknown or unsupported */
export function checkFaultKind(kind: string): void {
  if (faultKinds().includes(kind)) return
  const problem = Object.hasOwn(unsupportedFaults, kind)
    ? `${kind} is not supported: ${unsupportedFaults[kind]}`
    : `unknown fault kind ${JSON.stringify(kind)}${suggestWord(kind, faultKinds())}`
  throw new EnvironmentError(`${problem}; see: ${firedrill} list faults`)
}
