// `compare patterns`: drills the same region loss under every pattern, in a world that it makes and removes.
import { join } from 'node:path'
import type { Command } from 'commander'
import { measurePatterns, patternTable } from '#lab/compare-patterns.ts'
import { exitCodes } from '#protocol/journal.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { removeWorld } from '#world/down.ts'
import { lockWorld } from '#world/holds/busy-lock.ts'
import { checkout } from '#world/host/checkout.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { drillProgress } from '../drill-progress.ts'
import { hostConfig, interruption, print, say, wholeNumber, worldOption } from '../shared.ts'
import { WorldKeeper } from '../world-keeper.ts'

interface Options {
  readonly world: string
  readonly runs: number
  readonly json?: true
  readonly html?: string
}

export function registerComparePatterns(compare: Command): void {
  compare
    .command('patterns')
    .description('lose the home region under every pattern, and put RTO, RPO and what the standbys use side by side')
    .addOption(worldOption().default('patterns'))
    .option('--runs <number>', 'drills of each pattern', wholeNumber('--runs', 1, 1000), 3)
    .option('--json', 'print the figures as JSON')
    .action((_: unknown, command: Command) => comparePatterns(command.optsWithGlobals<Options>()))
}

async function comparePatterns({ world: name, runs, json, html }: Options): Promise<void> {
  if (html !== undefined)
    throw new EnvironmentError(
      "expected --html with drills, saw it with patterns; run without it, then: ./firedrill compare '*-pilot-light' '*-active-passive' --html FILE",
    )
  const config = hostConfig()
  const interrupted = interruption('healing what the drill has broken, and removing its world')
  const engine = await connectEngine(config, say)
  await using lock = await lockWorld({ docker: engine.docker, world: name, doing: 'compare patterns', say })
  if ((await listWorlds(engine.docker)).includes(name))
    throw new EnvironmentError(
      `expected no world ${name}, since it is made for each pattern, saw one; name another with --world, or remove it: ./firedrill down --world ${name}`,
    )
  const signal = AbortSignal.any([interrupted, lock.lost])
  try {
    await using keeper = new WorldKeeper({ engine, config, name, signal: interrupted, lock })
    const measured = await measurePatterns({
      runs,
      ready: (runbook) => keeper.ready(runbook.topology, signal, runbook),
      drillsFolder: join(checkout, 'drills'),
      progress: drillProgress,
      signal,
    })
    const result = patternTable(measured)
    print(json === true ? JSON.stringify(result.json, null, 2) : result.screen)
    process.exitCode = signal.aborted ? exitCodes.unknown : exitCodes[result.verdict]
  } finally {
    await lock.claim()
    await removeWorld(engine.docker, name)
  }
}
