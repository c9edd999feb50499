import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Argument, type Command } from 'commander'
import type { Runbook } from '#protocol/runbook.ts'
import { describeFaults, unsupportedFaults } from '#chaos/fault-schema.ts'
import { shippedTopologies, topologyOfDefaultStack } from '#harness/runbook/topology-file.ts'
import { loadRunbook, shippedRunbooks } from '#harness/runbook/validate.ts'
import { checkout } from '#world/host/checkout.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { alignColumns } from '#runtime/text-table.ts'
import { faultDurationParameter } from '#harness/runbook/manual-fault.ts'
import { checkFaultKind } from '../fault-kind.ts'
import { formatFaultDetails } from '../fault-screen.ts'
import { readExistingTopology } from '../existing-topology.ts'
import { print, printNotice, worldOption } from '../shared.ts'

const categories = ['runbooks', 'topologies', 'faults'] as const

interface ListOptions {
  readonly world: string
  readonly json?: true
}

interface Entry extends Partial<Pick<Runbook, 'description' | 'owner' | 'tags'>> {
  readonly name: string
  readonly title: string
}

export function registerList(program: Command): void {
  program
    .command('list')
    .description('list the built-in runbooks, topologies or fault kinds')
    .addArgument(new Argument('[category]', 'category to list').choices(categories).default('runbooks'))
    .argument('[kind]', 'with faults: show the targets and parameters of this fault kind')
    .option('--json', 'print the result as JSON')
    .addOption(worldOption())
    .action(list)
}

async function list(
  category: (typeof categories)[number],
  kind: string | undefined,
  options: ListOptions,
): Promise<void> {
  if (category === 'faults') return printFaultKinds(kind, options)
  if (kind !== undefined)
    throw new EnvironmentError(`list ${category} takes no argument; remove ${JSON.stringify(kind)}`)
  const entries = await Promise.all(
    category === 'runbooks'
      ? (await shippedRunbooks()).map(runbookEntry)
      : (await shippedTopologies()).map(topologyEntry),
  )
  print(options.json === true ? JSON.stringify(entries, null, 2) : formatEntries(entries))
}

async function runbookEntry(name: string): Promise<Entry> {
  const { runbook } = await loadRunbook(name, { set: [], canApprove: true })
  const { title, description, owner, tags } = runbook
  return { name, title, description, owner, tags }
}

/** The title of a built-in topology is the comment on its first line. */
async function topologyEntry(name: string): Promise<Entry> {
  const text = await readFile(join(checkout, 'topologies', `${name}.yaml`), 'utf8')
  return { name, title: /^# (.*)/.exec(text)?.[1] ?? '' }
}

/** Targets use the site names of the existing world, or those of the default topology. */
async function printFaultKinds(kind: string | undefined, { world, json }: ListOptions): Promise<void> {
  if (kind !== undefined) checkFaultKind(kind)
  const topology = (await readExistingTopology(world)) ?? topologyOfDefaultStack()
  const kinds = describeFaults(topology).filter((each) => kind === undefined || each.kind === kind)
  if (kinds.length === 0)
    throw new EnvironmentError(
      `the ${topology.stack} stack of world ${world} does not support ${kind}; run ./firedrill list faults`,
    )
  if (json === true)
    return print(JSON.stringify({ kinds, for: faultDurationParameter, notOffered: unsupportedFaults }, null, 2))
  if (kind !== undefined) return print(formatFaultDetails(kinds, faultDurationParameter))
  print(formatEntries(kinds.map((each) => ({ name: each.kind, title: each.summary }))))
  printNotice('for targets and parameters, run ./firedrill list faults KIND')
}

function formatEntries(entries: readonly Entry[]): string {
  return alignColumns(
    entries.map(({ name, title, tags = [] }) => [name, tags.length === 0 ? title : `${title} [${tags.join(', ')}]`]),
  ).join('\n')
}
