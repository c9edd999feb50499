// The implementation of `firedrill test`.
import { randomBytes } from 'node:crypto'
import { globSync } from 'node:fs'
import { join, relative } from 'node:path'
import { runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { buildImages, type BuildOptions } from '#world/images/build-images.ts'
import { removeWorld } from '#world/down.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { createInterruptSignal, hostConfig, printNotice } from '#cli/shared.ts'
import { fileLimitsMs, type RunnerOptions, runTestGroups, type TestGroup } from './test-runner.ts'
import {
  generatesCases,
  isLong,
  planTests,
  selectShard,
  selectShare,
  suiteNames,
  type TestPlan,
  worldOf,
} from './test-plan.ts'
import { shippedImages } from './shipped-images.ts'

/** Three small compose stacks fit on two cores. Two larger worlds would distort each other's drills. */
const concurrencyOf = (files: readonly string[]): number => (files[0]?.startsWith('test/e2e/compose/') ? 3 : 1)

/** Some long files take a quarter of an hour, which CI does not have. */
const shareStartWithinMs = 2 * 60_000

type UnitGroups = Readonly<Record<'plain' | 'generated', TestGroup>>

export interface TestOptions {
  readonly shard?: string
  /** See `RunnerOptions.totalsFile`. */
  readonly totals?: string
}

/** Runs test files, folders or suites. Returns whether every test passed. */
export async function runTests(names: readonly string[], { shard, totals }: TestOptions): Promise<boolean> {
  const files = globSync('**/*.test.ts', { cwd: checkout, exclude: ['**/node_modules', 'drills'] })
  const isShare = names.join() === 'share'
  const selectors = isShare ? await announceShare(files) : selectorsOf(names)
  const whole = planTests(selectors, files)
  const plan = shard === undefined ? whole : selectShard(whole, shard)
  const needsDocker = plan.integration.length + plan.worlds.length > 0
  // The coverage of only some unit tests would be misleading, and the larger suites have no time to measure it.
  const coverage = !needsDocker && plan.unit.length === planTests(['unit'], files).unit.length
  const unit: UnitGroups = {
    plain: {
      name: 'unit',
      files: plan.unit.filter((file) => !generatesCases(file)),
      // The tests of drills and drivers mostly wait for timers, so two processes would leave a core idle.
      concurrency: 3,
      batched: true,
      coverage,
    },
    // Measuring their coverage would double their time.
    generated: { name: 'generated cases', files: plan.unit.filter(generatesCases), concurrency: 2, batched: true },
  }
  const hasLongFiles = [plan.unit, ...plan.worlds].flat().some(isLong)
  const fileLimitMs = hasLongFiles ? fileLimitsMs.long : fileLimitsMs.ci
  const suite = isShare ? 'share' : (suiteNames.find((name) => name === selectors.join()) ?? 'files')
  const logFile = join(checkout, '.firedrill', `test-${suite}.log`)
  const startWithinMs = isShare ? shareStartWithinMs : undefined
  const isShard = shard !== undefined
  const options = { cwd: checkout, logFile, isShard, totalsFile: totals, fileLimitMs, startWithinMs }
  if (suite === 'quick') printNotice('this is the quick suite; "./firedrill test rest" runs the other tests of CI')
  if (!needsDocker) return runTestGroups([unit.plain, unit.generated], options)
  const images =
    suite === 'quick' ? shippedImages(false) : [...shippedImages(false), 'node', 'disks', 'clock', 'downloader']
  return withImages(unit, plan, images, options)
}

function selectorsOf(names: readonly string[]): readonly string[] {
  if (names.length === 0) return ['quick']
  return names.map((name) => (suiteNames.includes(name) ? name : relative(checkout, name)))
}

/** Prints and returns the long files that CI runs for the checkout's commit. */
async function announceShare(files: readonly string[]): Promise<readonly string[]> {
  const { stdout } = await runProcess(['git', '-c', 'safe.directory=*', '-C', checkout, 'rev-parse', 'HEAD'])
  const commit = stdout.trim()
  const share = selectShare(files, commit)
  const owner = commit === '' ? 'a checkout without a commit' : `commit ${commit.slice(0, 8)}`
  printNotice(`the share of the long suite for ${owner} is ${share.join(' and ')}`)
  return share
}

/** Sets up Docker and builds images while the tests that do not need them run. */
async function withImages(
  { plain, generated }: UnitGroups,
  { integration, worlds, final }: TestPlan,
  commonImages: readonly string[],
  options: RunnerOptions,
): Promise<boolean> {
  const config = hostConfig()
  const connecting = connectEngine(config, printNotice)
  const run = randomBytes(2).toString('hex')
  const interrupted = createInterruptSignal('stopping the tests and removing their worlds')
  const unbuilt = new AbortController()
  const signal = AbortSignal.any([interrupted, unbuilt.signal])
  const build = (names: readonly string[], options?: BuildOptions): Promise<unknown> =>
    connecting
      .then((engine) => buildImages(engine, config, names, signal, options))
      .catch((error: unknown) => unbuilt.abort(error))
  const images = [...commonImages]
  // A world builds the images that it lacks, but an integration test does not.
  if (integration.length > 0) images.push('porcupine')
  // The object store takes minutes to compile. Of the integration tests, only long ones use it.
  const needsStore = integration.length > 0 && worlds.length > 0
  if (needsStore && integration.some(isLong)) images.push(...shippedImages(true))
  const buildStore = async (): Promise<void> => {
    if (needsStore) await build(shippedImages(true), { cpushares: 2 })
  }
  const building = build(images)
  const removeWorlds = async (): Promise<void> => {
    // A failure to connect is reported through `unbuilt`.
    const engine = await connecting.catch(() => null)
    if (engine === null) return
    for (const world of await listWorlds(engine.docker))
      if (new RegExp(`^test-.*-${run}[0-9a-z]{3}(-|$)`).test(world)) await removeWorld(engine.docker, world)
  }
  try {
    const groups = [
      // Integration tests mostly wait, and leave the CPU to these.
      { ...generated, inBackground: true },
      { ...plain, beside: () => building },
      { name: 'integration', files: integration, concurrency: 3, beside: buildStore },
      ...worlds.map((files) => ({
        name: `world ${worldOf(files[0]!)}`,
        files,
        concurrency: concurrencyOf(files),
        needsIdleMachine: true,
      })),
      { name: 'independent checker', files: final, concurrency: 1 },
    ]
    const passed = await runTestGroups(groups, { ...options, signal, run, afterGroup: removeWorlds })
    unbuilt.signal.throwIfAborted()
    return passed
  } finally {
    await removeWorlds()
  }
}
