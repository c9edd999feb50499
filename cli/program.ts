import { Command, Help } from 'commander'
import { toPrintable } from '#protocol/names.ts'
import manifest from '../package.json' with { type: 'json' }
import { helpExamples } from './examples.ts'

type Register = (program: Command) => void

/** Commands by help heading, in display order. */
const commandGroups: Readonly<Record<string, Readonly<Record<string, () => Promise<Register>>>>> = {
  'Drills:': {
    run: async () => (await import('./commands/run.ts')).registerRun,
    list: async () => (await import('./commands/list.ts')).registerList,
    init: async () => (await import('./commands/init.ts')).registerInit,
    validate: async () => (await import('./commands/validate.ts')).registerValidate,
    soak: async () => (await import('./commands/soak.ts')).registerSoak,
  },
  'Results:': {
    report: async () => (await import('./commands/report.ts')).registerReport,
    history: async () => (await import('./commands/history.ts')).registerHistory,
    compare: async () => (await import('./commands/compare.ts')).registerCompare,
    metrics: async () => (await import('./commands/metrics.ts')).registerMetrics,
  },
  'Worlds:': {
    up: async () => (await import('./commands/up.ts')).registerUp,
    down: async () => (await import('./commands/down.ts')).registerDown,
    status: async () => (await import('./commands/status.ts')).registerStatus,
    dashboard: async () => (await import('./commands/dashboard.ts')).registerDashboard,
    'dashboard-server': async () => (await import('./commands/dashboard-server.ts')).registerDashboardServer,
    logs: async () => (await import('./commands/logs.ts')).registerLogs,
    connect: async () => (await import('./commands/connect.ts')).registerConnect,
  },
  'Faults and recovery:': {
    chaos: async () => (await import('./commands/chaos.ts')).registerChaos,
    heal: async () => (await import('./commands/heal.ts')).registerHeal,
    switchover: async () => (await import('./commands/switchover.ts')).registerSwitchover,
    failover: async () => (await import('./commands/failover.ts')).registerFailover,
    failback: async () => (await import('./commands/failback.ts')).registerFailback,
    'shift-traffic': async () => (await import('./commands/traffic.ts')).registerShiftTraffic,
    drain: async () => (await import('./commands/traffic.ts')).registerDrain,
    backup: async () => (await import('./commands/backup.ts')).registerBackup,
  },
  'Setup:': {
    doctor: async () => (await import('./commands/doctor.ts')).registerDoctor,
    build: async () => (await import('./commands/build.ts')).registerBuild,
    compose: async () => (await import('./commands/compose.ts')).registerCompose,
    completion: async () => (await import('./commands/completion.ts')).registerCompletion,
    help: async () => (await import('./commands/help.ts')).registerHelp,
  },
  'Maintainers:': {
    simulate: async () => (await import('./commands/simulate.ts')).registerSimulate,
    fuzz: async () => (await import('./commands/fuzz.ts')).registerFuzz,
    lint: async () => (await import('./commands/lint.ts')).registerLint,
    test: async () => (await import('./commands/test.ts')).registerTest,
  },
}

/**
 * Builds the command-line parser.
 * @param requested the first argument. If it names a command, only that command is loaded, which halves the startup time.
 */
export async function createProgram(requested = ''): Promise<Command> {
  const isKnown = requested !== 'help' && Object.values(commandGroups).some((group) => Object.hasOwn(group, requested))
  const loadsAll = !isKnown || requested === 'completion'
  const program = new Command('firedrill')
    .description(
      'Run disaster recovery drills on a local multi-region stack (Postgres, Redis, Kafka), and measure RTO and RPO from the client side.',
    )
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
      outputError: (text, write) =>
        write(
          `firedrill: ${toPrintable(
            text
              .replace(/^error: /, '')
              .replaceAll('\n', ' ')
              .trim()
              .replace(/\.$/, ''),
          )}; see: ./firedrill ${isKnown ? `${requested} ` : ''}--help\n`,
        ),
    })
  for (const [heading, group] of Object.entries(commandGroups)) {
    program.commandsGroup(heading)
    for (const [name, load] of Object.entries(group)) if (loadsAll || name === requested) (await load())(program)
  }
  for (const command of [program, ...program.commands]) {
    const lines = helpExamples[command.name()]?.map((example) => `  ./firedrill ${example}`)
    if (lines !== undefined) command.addHelpText('after', `\nExamples:\n${lines.join('\n')}`)
  }
  return program
}
