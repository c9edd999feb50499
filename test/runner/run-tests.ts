// The implementation of `firedrill test`.
import { randomBytes } from 'node:crypto'
import { globSync } from 'node:fs'
import { relative } from 'node:path'
import { checkout } from '#world/host/checkout.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { buildImages } from '#world/images/build-images.ts'
import { removeWorld } from '#world/down.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { createInterruptSignal, hostConfig, printNotice } from '#cli/shared.ts'
import { runTestGroups, type TestGroup } from './test-runner.ts'
import { planTests, selectShard, suiteNames, type TestPlan } from './test-plan.ts'
import { shippedImages } from './shipped-images.ts'

/** These tests generate many cases, and would take twice as long if their coverage were measured. */
const generatesCases = (file: string): boolean =>
  /^test\/property\/|(\.property|checker\/agreement|earned-pass|runbook\/mutations|fuzz\/schedule)\.test\.ts$/.test(
    file,
  )

/** Three small compose stacks fit on two cores. Two larger worlds would distort each other's drills. */
const concurrencyOf = (files: readonly string[]): number => (files[0]?.startsWith('test/e2e/compose/') ? 3 : 1)

/** Runs test files, folders or suites. Returns whether every test passed. */
export function runTests(names: readonly string[], shard?: string): Promise<boolean> {
  const selectors = names.map((name) => (suiteNames.includes(name) ? name : relative(checkout, name)))
  const files = globSync('**/*.test.ts', { cwd: checkout, exclude: ['**/node_modules', 'drills'] })
  const whole = planTests(selectors.length === 0 ? ['default'] : selectors, files)
  const plan = shard === undefined ? whole : selectShard(whole, shard)
  const needsDocker = plan.integration.length + plan.worlds.length > 0
  // The coverage of only some unit tests would be misleading, and the larger suites have no time to measure it.
  const coverage = !needsDocker && plan.unit.length === planTests(['unit'], files).unit.length
  const unit = [
    { files: plan.unit.filter((file) => !generatesCases(file)), concurrency: 2, batched: true, coverage },
    { files: plan.unit.filter(generatesCases), concurrency: 2, batched: true },
  ]
  return needsDocker ? withImages(unit, plan, shard !== undefined) : runTestGroups(unit, checkout)
}

/** Sets up Docker and builds images while the tests that do not need them run. */
async function withImages(
  unit: readonly TestGroup[],
  { integration, worlds, final }: TestPlan,
  isShard: boolean,
): Promise<boolean> {
  const config = hostConfig()
  const connecting = connectEngine(config, printNotice)
  const run = randomBytes(2).toString('hex')
  const interrupted = createInterruptSignal('stopping the tests and removing their worlds')
  const unbuilt = new AbortController()
  const signal = AbortSignal.any([interrupted, unbuilt.signal])
  const build = (backups: boolean): Promise<unknown> =>
    connecting
      .then((engine) => buildImages(engine, config, [...shippedImages(backups), 'disks', 'porcupine'], signal))
      .catch((error: unknown) => unbuilt.abort(error))
  const removeWorlds = async (): Promise<void> => {
    // A failure to connect is reported through `unbuilt`.
    const engine = await connecting.catch(() => null)
    if (engine === null) return
    for (const world of await listWorlds(engine.docker))
      if (new RegExp(`^test-.*-${run}[0-9a-z]{3}(-|$)`).test(world)) await removeWorld(engine.docker, world)
  }
  const commonImages = build(false)
  // Only worlds need the object store, which takes minutes to compile.
  const buildRest = (): Promise<unknown> =>
    integration.length > 0 && worlds.length > 0 ? commonImages.then(() => build(true)) : commonImages
  // On a terminal, its progress display would overwrite the results of the unit tests.
  const earlyBuild = process.stderr.isTTY ? null : buildRest()
  try {
    const groups = [
      ...unit.map((group) => ({ ...group, beside: () => commonImages })),
      { files: integration, concurrency: 3, beside: () => earlyBuild ?? buildRest() },
      ...[...worlds, final].map((files) => ({ files, concurrency: concurrencyOf(files) })),
    ]
    const passed = await runTestGroups(groups, checkout, { signal, run, isShard, afterGroup: removeWorlds })
    unbuilt.signal.throwIfAborted()
    return passed
  } finally {
    await removeWorlds()
  }
}
