import { unsupportedFaults } from '#chaos/fault-schema.ts'
import { didYouMean } from '#util/did-you-mean.ts'
import { EnvironmentError } from '#util/errors.ts'
import { faultKinds } from '#chaos/library.ts'

/** @throws EnvironmentError if the fault kind is unknown or unsupported */
export function checkFaultKind(kind: string): void {
  if (faultKinds().includes(kind)) return
  const problem = Object.hasOwn(unsupportedFaults, kind)
    ? `${kind} is not supported: ${unsupportedFaults[kind]}`
    : `unknown fault kind ${JSON.stringify(kind)}${didYouMean(kind, faultKinds())}`
  throw new EnvironmentError(`${problem}; see: ./firedrill list faults`)
}
