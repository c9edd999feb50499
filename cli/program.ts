// Every command with its options is in a file of its own.
import { Command, Help } from 'commander'
import { printable } from '#protocol/names.ts'
import manifest from '../package.json' with { type: 'json' }

type Register = (program: Command) => void

/** In the order of the help. */
const commands: Readonly<Record<string, () => Promise<Register>>> = {
  doctor: async () => (await import('./commands/doctor.ts')).registerDoctor,
  build: async () => (await import('./commands/build.ts')).registerBuild,
  up: async () => (await import('./commands/up.ts')).registerUp,
  compose: async () => (await import('./commands/compose.ts')).registerCompose,
  status: async () => (await import('./commands/status.ts')).registerStatus,
  logs: async () => (await import('./commands/logs.ts')).registerLogs,
  connect: async () => (await import('./commands/connect.ts')).registerConnect,
  init: async () => (await import('./commands/init.ts')).registerInit,
  validate: async () => (await import('./commands/validate.ts')).registerValidate,
  lint: async () => (await import('./commands/lint.ts')).registerLint,
  run: async () => (await import('./commands/run.ts')).registerRun,
  chaos: async () => (await import('./commands/chaos.ts')).registerChaos,
  dashboard: async () => (await import('./commands/dashboard.ts')).registerDashboard,
  'dashboard-server': async () => (await import('./commands/dashboard-server.ts')).registerDashboardServer,
  heal: async () => (await import('./commands/heal.ts')).registerHeal,
  failover: async () => (await import('./commands/failover.ts')).registerFailover,
  failback: async () => (await import('./commands/failback.ts')).registerFailback,
  'move-user': async () => (await import('./commands/move-user.ts')).registerMoveUser,
  backup: async () => (await import('./commands/backup.ts')).registerBackup,
  down: async () => (await import('./commands/down.ts')).registerDown,
  report: async () => (await import('./commands/report.ts')).registerReport,
  compare: async () => (await import('./commands/compare.ts')).registerCompare,
  advise: async () => (await import('./commands/advise.ts')).registerAdvise,
  history: async () => (await import('./commands/history.ts')).registerHistory,
  metrics: async () => (await import('./commands/metrics.ts')).registerMetrics,
  bench: async () => (await import('./commands/bench.ts')).registerBench,
  simulate: async () => (await import('./commands/simulate.ts')).registerSimulate,
  fuzz: async () => (await import('./commands/fuzz.ts')).registerFuzz,
  soak: async () => (await import('./commands/soak.ts')).registerSoak,
  test: async () => (await import('./commands/test.ts')).registerTest,
}

/**
 * @param asked the first word of the command line. Only that command is loaded, which saves half the time until it begins; all are, if
 * it is none.
 */
export async function createProgram(asked = ''): Promise<Command> {
  const isKnown = Object.hasOwn(commands, asked)
  const program = new Command('firedrill')
    .description(
      'Rehearse losing a region, with real Postgres, Redis and Kafka, and learn the RTO and RPO your users would have seen.',
    )
    .version(manifest.version)
    .helpCommand(false)
    .showSuggestionAfterError()
    .configureHelp({
      showGlobalOptions: false,
      // An empty list tells a reader nothing.
      optionDescription: (option) => new Help().optionDescription(option).replace(' (default: [])', ''),
    })
    .exitOverride()
    .configureOutput({
      outputError: (text, write) =>
        write(
          `firedrill: ${printable(
            text
              .replace(/^error: /, '')
              .replaceAll('\n', ' ')
              .trim()
              .replace(/\.$/, ''),
          )}; see: ./firedrill ${isKnown ? `${asked} ` : ''}--help\n`,
        ),
    })
  for (const [name, load] of Object.entries(commands)) if (name === asked || !isKnown) (await load())(program)
  return program
}
