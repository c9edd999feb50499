// Prints what the inspection of an external system has found, and what a run will do to it.
import type { Inspection, ServerReport } from '#protocol/external-data.ts'
import type { ExternalSystem } from '#protocol/external.ts'
import { wrapWords } from '#runtime/text-table.ts'
import { printNotice } from './shared.ts'

function printLines(lines: readonly string[]): void {
  process.stderr.write(lines.map((line) => `${line}\n`).join(''))
}

function describeServer({ address, role, replicas, consumers }: ServerReport): readonly string[] {
  const lines = [...wrapWords(`  ${address}  `, role)]
  if (replicas !== undefined) lines.push(...wrapWords('    replicas:          ', replicas.join(', ') || 'none'))
  if (consumers !== undefined) lines.push(...wrapWords('    change consumers:  ', consumers.join(', ') || 'none'))
  return lines
}

export function printServers(servers: readonly ServerReport[]): void {
  printNotice('inspected these servers, with reads only:')
  printLines(servers.flatMap(describeServer))
}

/** @param plan null unless the run writes to a database URL */
export function printPlan(system: ExternalSystem, rate: number, plan: Inspection['plan']): void {
  const limit = `at most ${system.maxRate} requests per second`
  const item = (text: string) => wrapWords('  - ', text)
  if (system.isReadOnly)
    return printNotice(
      `sending ${rate} operations per second to ${system.hosts.join(', ')} (${limit}), all of them reads`,
    )
  printNotice('this run does the following:')
  if (plan === null)
    return printLines([
      ...item(`It sends ${rate} operations per second to ${system.hosts.join(', ')} (${limit}).`),
      ...item("It writes with the topology's requests, and cannot remove that data."),
    ])
  const lines = [
    ...item(
      `It sends ${rate} operations per second to ${plan.server}, and to its successor if it fails. With its status checks, that is ${limit}, over about 6 connections per server.`,
    ),
  ]
  if (plan.creates.length > 0)
    lines.push(...item('It creates:'), ...plan.creates.flatMap((text) => wrapWords('    * ', text)))
  else lines.push(...item('It creates no table or other object now.'))
  printLines([
    ...lines,
    ...item(`It writes only ${plan.writes}.`),
    ...item(`${plan.cleanup} A server that no longer replicates keeps its copy.`),
  ])
  printNotice('this can affect others:')
  printLines(plan.effects.flatMap(item))
}
