// `validate`: everything that is wrong with runbooks, before anything starts.
import type { Command } from 'commander'
import { runbookSchema } from '#runbook/schema.ts'
import { loadTopology, topologyNotes } from '#runbook/topology-file.ts'
import { loadRunbooks, RunbookInvalid } from '#runbook/validate.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { print, say } from '../shared.ts'
import { addTopologyFile, collect, topologyFrom } from '../topology-options.ts'

export function registerValidate(program: Command): void {
  const command = program
    .command('validate')
    .description('check runbooks, or a topology; each problem is named with file, line and column')
    .argument('[runbooks...]', 'shipped names such as region-loss, or paths')
    .option('--schema', 'print the JSON Schema of runbooks, for editors')
    .option(
      '--set <name=value>',
      'a parameter of the runbook, or any value by its path, such as topology.commit=async (repeatable)',
      collect,
      [],
    )
  addTopologyFile(command).action(validate)
}

interface ValidateOptions {
  readonly topology?: string
  readonly set: readonly string[]
  readonly schema?: true
}

async function validate(names: readonly string[], options: ValidateOptions): Promise<void> {
  if (options.schema === true) return print(runbookSchema())
  if (names.length === 0 && options.topology === undefined)
    throw new EnvironmentError('expected a runbook, --topology or --schema, saw none')
  if (names.length === 0) {
    for (const note of topologyNotes(await topologyFrom(options))) say(note)
    return print(`${options.topology} is valid`)
  }
  const topology = options.topology === undefined ? undefined : await loadTopology(options.topology)
  const { valid, problems, notes } = await loadRunbooks(names, { topology, set: options.set, canApprove: true })
  for (const note of notes) say(note)
  if (valid.length > 0) print(valid.map(({ file }) => `${file} is valid`).join('\n'))
  if (problems.length > 0) throw new RunbookInvalid(problems)
}
