import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Argument, type Command } from 'commander'
import { standardLayout } from '#protocol/layout.ts'
import { unsupportedFaults } from '#protocol/unsupported-faults.ts'
import { describeFaults, faultDurationParameter } from '#runbook/fault-descriptions.ts'
import { shippedTopologies } from '#runbook/topology-file.ts'
import { loadRunbook, shippedRunbooks } from '#runbook/validate.ts'
import { checkout } from '#world/host/checkout.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { checkFaultKind } from '../fault-kind.ts'
import { formatFaultDetails, textColumns } from '../fault-screen.ts'
import { readExistingTopology } from '../existing-topology.ts'
import { print, printNotice, worldOption } from '../shared.ts'

const categories = ['runbooks', 'topologies', 'faults'] as const

interface ListOptions {
  readonly world: string
  readonly json?: true
}

interface Entry {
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
  return { name, title: runbook.title }
}

/** The title of a built-in topology is the comment on its first line. */
async function topologyEntry(name: string): Promise<Entry> {
  const text = await readFile(join(checkout, 'topologies', `${name}.yaml`), 'utf8')
  return { name, title: /^# (.*)/.exec(text)?.[1] ?? '' }
}

/** Targets use the site names of the existing world, or those of the default topology. */
async function printFaultKinds(kind: string | undefined, { world, json }: ListOptions): Promise<void> {
  if (kind !== undefined) checkFaultKind(kind)
  const layout = (await readExistingTopology(world)) ?? standardLayout
  const kinds = describeFaults(layout).filter((each) => kind === undefined || each.kind === kind)
  if (json === true)
    return print(JSON.stringify({ kinds, for: faultDurationParameter(), notOffered: unsupportedFaults }, null, 2))
  if (kind !== undefined) return print(formatFaultDetails(kinds, faultDurationParameter()))
  print(formatEntries(kinds.map((each) => ({ name: each.kind, title: each.summary }))))
  printNotice('for targets and parameters, run ./firedrill list faults KIND')
}

function formatEntries(entries: readonly Entry[]): string {
  return textColumns(entries.map(({ name, title }) => [name, title])).join('\n')
}
