// The output of `firedrill --help`. It must fit on one screen, so only the first steps have descriptions.
import { join } from 'node:path'
import type { Command } from 'commander'
import { alignColumns, wrapLine } from '#util/text-table.ts'
import { checkout, firedrill } from '#world/host/checkout.ts'

/** The heading of the commands that a new user needs. */
export const firstSteps = 'Start here, in the folder of your compose file'

const columns = 80

function formatSection(heading: string, rows: readonly (readonly string[])[]): string {
  return [`${heading}:`, ...alignColumns(rows).map((line) => `  ${line}`)].join('\n')
}

export function formatOverview(program: Command): string {
  const groups = Map.groupBy(program.createHelp().visibleCommands(program), (command) => command.helpGroup())
  const steps = groups.get(firstSteps)!.map((command) => [command.name(), command.description()])
  groups.delete(firstSteps)
  const tasks = [...groups].map(([task, commands]) => [task, commands.map((command) => command.name()).join(', ')])
  const sections = [
    'Usage: firedrill <command> [options]',
    wrapLine(program.description(), columns, 0).join('\n'),
    formatSection(firstSteps, steps),
    formatSection('Other tasks', tasks),
    formatSection('More', [
      ['Options and examples', `${firedrill} help COMMAND`],
      ['Version', `${firedrill} --version`],
      ['Documentation', join(checkout, 'docs')],
    ]),
  ]
  return `${sections.join('\n\n')}\n`
}
