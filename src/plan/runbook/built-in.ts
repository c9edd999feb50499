import { globSync } from 'node:fs'
import { basename, join } from 'node:path'
import { checkout } from '#world/host/checkout.ts'

/** The file of each built-in runbook, by its name. A runbook's folder shows which stacks it fits. */
export function builtInRunbooks(): ReadonlyMap<string, string> {
  const files = globSync('runbooks/{app,cluster,reference}/*.yaml', { cwd: checkout })
  const sorted = files.toSorted((left, right) => (basename(left) < basename(right) ? -1 : 1))
  return new Map(sorted.map((file) => [basename(file, '.yaml'), join(checkout, file)]))
}
