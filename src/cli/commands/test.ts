import type { Command } from 'commander'
import { requireClone } from '#world/host/checkout.ts'

export function registerTest(program: Command): void {
  program
    .command('test', { hidden: true })
    .description('run the tests; by default, the quick suite')
    .argument(
      '[tests...]',
      "test files, folders or suites (quick, rest, ci, unit, integration, e2e, long, full, share); ci is quick plus rest, full is ci plus long, and share is this commit's part of long",
    )
    .option('--shard <I/N>', 'run part I of N; tests that share a world stay together')
    .option('--totals <file>', 'add the results to those of earlier runs with this file')
    .action(async (names: readonly string[], options: { readonly shard?: string; readonly totals?: string }) => {
      requireClone('test')
      // oxlint-disable-next-line no-restricted-imports -- loaded on demand, because the package has no test/ folder
      const { runTests } = await import('#test/runner/run-tests.ts')
      process.exitCode = (await runTests(names, options)) ? 0 : 1
    })
}
