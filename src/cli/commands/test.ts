import type { Command } from 'commander'
import { requireClone } from '#world/host/checkout.ts'

export function registerTest(program: Command): void {
  program
    .command('test', { hidden: true })
    .description('run the tests; same as npm test')
    .argument(
      '[tests...]',
      `test files, folders or suites (default, unit, integration, e2e, long, full); full is default plus long`,
    )
    .option('--shard <I/N>', 'run part I of N; tests that share a world stay together')
    .action(async (names: readonly string[], { shard }: { readonly shard?: string }) => {
      requireClone('test')
      // oxlint-disable-next-line no-restricted-imports -- loaded on demand, because the package has no test/ folder
      const { runTests } = await import('#test/runner/run-tests.ts')
      process.exitCode = (await runTests(names, shard)) ? 0 : 1
    })
}
