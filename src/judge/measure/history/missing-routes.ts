// An app that listens before it has its routes, or a proxy that has no backend yet, answers every request with 404.
import type { ClientOperation } from './operations.ts'

const isServed = ({ outcome, stale }: ClientOperation): boolean => outcome === 'ok' && !stale

/**
 * Turns a read's 404 into a failure if the app served no request at that time, and also gave a 404 to a request that
 * looks up no key. The 404 then says nothing about the key.
 * @param operations those of one area, in scheduled order
 */
export function failMissingRoutes(operations: readonly ClientOperation[]): ClientOperation[] {
  const runs: ClientOperation[][] = [[]]
  for (const operation of operations) {
    if (isServed(operation)) runs.push([])
    else if (operation.status === 404) runs.at(-1)!.push(operation)
  }
  const unrouted = new Set(runs.filter((run) => run.some(({ stale }) => !stale)).flat())
  return operations.map((operation) =>
    operation.stale && unrouted.has(operation) ? { ...operation, outcome: 'failed', stale: undefined } : operation,
  )
}
