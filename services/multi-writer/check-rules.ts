// Tests the topology's rule modules before the regions start. Prints the first defect and exits with code 1.
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'
import { loadTestbedConfig } from '#util/config.ts'
import { findDefect } from './user-rule.ts'

for (const [prefix, rule] of Object.entries((loadTestbedConfig().topology as MultiWriterTopology).rules)) {
  if (typeof rule === 'string') continue
  const defect = await findDefect(rule.source)
  if (defect === null) continue
  const advice = `Fix ${rule.module}; see docs/learn/multi-writer.md.`
  process.stderr.write(`the merge rule for "${prefix}" is invalid, because ${defect}. ${advice}\n`)
  process.exit(1)
}
