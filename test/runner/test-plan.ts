// Selects and orders test files. A file's folder decides how it runs; see "Writing tests" in HACKING.md.
import { hash } from 'node:crypto'
import { basename, dirname } from 'node:path'
import { EnvironmentError } from '#util/errors.ts'

/** All paths are relative to the checkout. */
export interface TestPlan {
  readonly unit: readonly string[]
  readonly integration: readonly string[]
  /** One list per world, in the order in which its files run. */
  readonly worlds: readonly (readonly string[])[]
  /** Checks of the drill records that the other files produced. */
  readonly final: readonly string[]
}

const drillCheck = 'test/checker/every-drill.test.ts'
/** The slowest tests of a concurrent group start first, so that the concurrent files finish at about the same time. */
const slowest = {
  integration: ['agent', 'agent-rebuild', 'bridge', 'app-failover-harmless-advice', 'relay', 'two-drivers', 'watchdog'],
  compose: [
    'app-failover-miniflux',
    'cases',
    'game-day-dashboard',
    'map',
    'optional-cache',
    'patroni',
    'second-region',
    'second-region-backup',
    'second-region-inventory',
    'worker',
    'writes-arrive',
  ],
}
const isSlow = (file: string): boolean => Object.values(slowest).flat().includes(basename(file, '.test.ts'))
const slowestFirst = (left: string, right: string): number => Number(isSlow(right)) - Number(isSlow(left))

export const isLong = (file: string): boolean => file.startsWith('test/long/')
const kindOf = (file: string): string => /^test\/(?:long\/)?(integration|e2e)\//.exec(file)?.[1] ?? 'unit'

/** The unit tests that generate many cases. They take most of the unit tests' time. */
export const generatesCases = (file: string): boolean =>
  /^test\/property\/|(\.property|checker-agreement|earned-pass|one-recovery|sample-stages|\/mutations|\/simulator|fuzz\/schedule|soak\/generate)\.test\.ts$/.test(
    file,
  )

/** These unit tests start many programs, judge many drills, or simulate long runs. A drill among them would stall in the background. */
const slowUnitTests = /^test\/(project|releases|runner|simulate)\/|\/fuzz\/session\.test\.ts$/

function isQuick(file: string): boolean {
  if (kindOf(file) !== 'unit') return file.startsWith('test/e2e/active-passive/')
  return !isLong(file) && !generatesCases(file) && !slowUnitTests.test(file)
}

const suites = new Map<string, (file: string) => boolean>([
  ['quick', isQuick],
  ['rest', (file) => !isLong(file) && !isQuick(file)],
  ['ci', (file) => !isLong(file)],
  ['unit', (file) => !isLong(file) && kindOf(file) === 'unit'],
  ['integration', (file) => !isLong(file) && kindOf(file) === 'integration'],
  ['e2e', (file) => !isLong(file) && kindOf(file) === 'e2e'],
  ['long', isLong],
  ['full', () => true],
])
export const suiteNames: readonly string[] = [...suites.keys()]

/**
 * @param selectors suite names, or paths of files and folders relative to the checkout
 * @param files every test file of the checkout
 * @throws EnvironmentError if a selector matches no file
 */
export function planTests(selectors: readonly string[], files: readonly string[]): TestPlan {
  const candidates = files.filter((file) => file !== drillCheck)
  const selected = new Set(selectors.flatMap((selector) => select(selector, candidates)))
  const { unit = [], integration = [], e2e = [] } = Object.groupBy([...selected].toSorted(), kindOf)
  const worlds = Map.groupBy(e2e, worldOf)
  // A file selected by its path may run no drill, and the check fails without one.
  const runsDrills = selectors.some((selector) => e2e.some((file) => suites.get(selector)?.(file) === true))
  return {
    unit,
    integration: integration.toSorted(slowestFirst),
    worlds: [...worlds.values()].map((world) =>
      world.toSorted((left, right) => slowestFirst(left, right) || (basename(left) < basename(right) ? -1 : 1)),
    ),
    final: runsDrills ? [drillCheck] : [],
  }
}

/** Chooses one end-to-end file and one other file of the long suite. Each file is as likely as any of its kind. */
export function selectShare(files: readonly string[], commit: string): readonly string[] {
  const rankOf = (file: string): string => hash('sha256', `${commit} ${file}`)
  const ranked = files.filter(isLong).toSorted((left, right) => rankOf(left).localeCompare(rankOf(right)))
  return [...Map.groupBy(ranked, (file) => kindOf(file) === 'e2e').values()].flatMap((kind) => kind.slice(0, 1))
}

export function worldOf(file: string): string {
  const folder = basename(dirname(file))
  return folder === 'standalone' ? file : folder
}

/**
 * Selects one of N parts with similar numbers of files. Files that share a world stay together.
 * @param shard `I/N`, where I starts at 1
 * @throws EnvironmentError if the shard is malformed or empty
 */
export function selectShard(plan: TestPlan, shard: string): TestPlan {
  const [, number = 0, count = 0] = /^(\d{1,3})\/(\d{1,3})$/.exec(shard)?.map(Number) ?? []
  if (number < 1 || number > count)
    throw new EnvironmentError(`invalid --shard "${shard}"; use I/N with I from 1 to N, such as 2/6`)
  const sizes = Array.from({ length: count }, () => 0)
  const worlds: (readonly string[])[] = []
  for (const world of plan.worlds.toSorted((left, right) => right.length - left.length)) {
    const smallest = sizes.indexOf(Math.min(...sizes))
    sizes[smallest]! += world.length
    if (smallest === number - 1) worlds.push(world)
  }
  const everyNth = (files: readonly string[]) => files.filter((_, index) => index % count === number - 1)
  const [unit, integration] = [everyNth(plan.unit), everyNth(plan.integration)]
  if (unit.length + integration.length + worlds.length === 0)
    throw new EnvironmentError(`shard ${shard} has no tests; use fewer shards`)
  return { unit, integration, worlds, final: worlds.length > 0 ? plan.final : [] }
}

function select(selector: string, files: readonly string[]): readonly string[] {
  const matches = files.filter(suites.get(selector) ?? ((file) => `${file}/`.startsWith(`${selector}/`)))
  if (matches.length === 0)
    throw new EnvironmentError(
      `no tests match "${selector}"; name a test file, a folder, or one of ${suiteNames.join(', ')}`,
    )
  return matches
}
