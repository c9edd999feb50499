import { join } from 'node:path'
import { Command, Help } from 'commander'
import { EnvironmentError } from '#util/errors.ts'
import { registeredStacks } from '#plugins/registry.ts'
import { checkout, firedrill } from '#world/host/checkout.ts'
import manifest from '../../package.json' with { type: 'json' }
import { helpExamples } from './examples.ts'

type Register = (program: Command) => void

/** Commands by help heading, in display order. */
const commandGroups: Readonly<Record<string, Readonly<Record<string, () => Promise<Register>>>>> = {
  'Drills:': {
    init: async () => (await import('./commands/init.ts')).registerInit,
    record: async () => (await import('./commands/record.ts')).registerRecord,
    run: async () => (await import('./commands/run.ts')).registerRun,
    map: async () => (await import('./commands/map.ts')).registerMap,
    'second-region': async () => (await import('./commands/second-region.ts')).registerSecondRegion,
    gameday: async () => (await import('./commands/gameday.ts')).registerGameDay,
    watch: async () => (await import('./commands/watch.ts')).registerWatch,
    cleanup: async () => (await import('./commands/cleanup.ts')).registerCleanup,
    list: async () => (await import('./commands/list.ts')).registerList,
    validate: async () => (await import('./commands/validate.ts')).registerValidate,
    compare: async () => (await import('./commands/compare.ts')).registerCompare,
    fuzz: async () => (await import('./commands/fuzz.ts')).registerFuzz,
    report: async () => (await import('./commands/report.ts')).registerReport,
  },
  'Worlds:': {
    up: async () => (await import('./commands/up.ts')).registerUp,
    down: async () => (await import('./commands/down.ts')).registerDown,
    status: async () => (await import('./commands/status.ts')).registerStatus,
    logs: async () => (await import('./commands/logs.ts')).registerLogs,
    connect: async () => (await import('./commands/connect.ts')).registerConnect,
    fault: async () => (await import('./commands/fault.ts')).registerFault,
    'dashboard-server': async () => (await import('./commands/dashboard-server.ts')).registerDashboardServer,
  },
  'Setup:': {
    doctor: async () => (await import('./commands/doctor.ts')).registerDoctor,
    help: async () => (await import('./commands/help.ts')).registerHelp,
    test: async () => (await import('./commands/test.ts')).registerTest,
  },
}

/**
 * Builds the command-line parser.
 * @param requested the first argument. If it names a built-in command, only that command is loaded, which halves the startup time.
 */
export async function createProgram(requested = ''): Promise<Command> {
  const isBuiltIn = Object.values(commandGroups).some((group) => Object.hasOwn(group, requested))
  const loadsAll = !isBuiltIn || requested === 'help'
  const program: Command = new Command('firedrill')
    .description(manifest.description)
    .version(manifest.version)
    .helpCommand(false)
    .showSuggestionAfterError()
    .configureHelp({
      showGlobalOptions: false,
      subcommandTerm: (command) => command.name(),
      optionDescription: (option) => new Help().optionDescription(option).replace(' (default: [])', ''),
    })
    .exitOverride()
    .configureOutput({
      // Commander's errors quote arguments, so they are printed like all others, without passwords.
      outputError(text) {
        const message = text
          .replace(/^error: /, '')
          .replaceAll('\n', ' ')
          .trim()
          .replace(/\.$/, '')
        const isKnown = requested !== 'help' && program.commands.some((command) => command.name() === requested)
        throw new EnvironmentError(`${message}; see: ${firedrill} ${isKnown ? `${requested} ` : ''}--help`)
      },
    })
  for (const [heading, group] of Object.entries(commandGroups)) {
    program.commandsGroup(heading)
    for (const [name, load] of Object.entries(group)) if (loadsAll || name === requested) (await load())(program)
  }
  if (loadsAll) await addStackCommands(program)
  for (const command of [program, ...program.commands]) {
    const lines = helpExamples[command.name()]?.map((example) => `  ${firedrill} ${example}`)
    if (lines !== undefined) command.addHelpText('after', `\nExamples:\n${lines.join('\n')}`)
  }
  program.addHelpText('after', `\nDocumentation (see README.md and how-to/common-tasks.md):\n${join(checkout, 'docs')}`)
  return program
}

async function addStackCommands(program: Command): Promise<void> {
  const { commandContext } = await import('./command-context.ts')
  for (const stack of registeredStacks()) {
    program.commandsGroup(`Commands of the ${stack.name} stack:`)
    await stack.commands?.(program, commandContext)
  }
}
