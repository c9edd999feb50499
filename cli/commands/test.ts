// `test`: brings Docker and the images, runs the tests, removes what they left.
import { randomBytes } from 'node:crypto'
import { globSync } from 'node:fs'
import { Argument, type Command } from 'commander'
import { checkout } from '#world/host/checkout.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { buildImages } from '#world/images/build-images.ts'
import { removeWorld } from '#world/down.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { hostConfig, interruption, say } from '../shared.ts'
import { runTestGroups, type TestGroup } from '../test-runner.ts'

const parts = ['unit', 'property', 'integration', 'shared-world', 'own-world', 'more-worlds', 'all'] as const
type Part = (typeof parts)[number]

/** Where a part's tests lie; property tests are unit tests as well. */
const patterns: Readonly<Record<Exclude<Part, 'all'>, string>> = {
  unit: '{protocol,runtime,services,orchestrator,world,chaos,simulation,runbook,measure,report,drill,lab,observe,cli,test/checker,test/property}/**/*.test.ts',
  property: '{{runbook,measure,orchestrator}/**/*propert{y,ies},test/{checker,property}/*}.test.ts',
  integration: 'test/integration/**/*.test.ts',
  'shared-world': 'test/shared-world/**/*.test.ts',
  'own-world': 'test/own-world/**/*.test.ts',
  'more-worlds': 'test/more-worlds/**/*.test.ts',
}
/** `property` is within `unit`. With `more-worlds` a slow machine would not end within CI's 45 minutes. */
const byNameOnly: readonly Part[] = ['property', 'more-worlds']
/** Of the integration tests: each takes minutes. */
const longest = ['agent', 'two-drivers', 'guard']
/** Looks at what the tests left. */
const afterwards = 'test/afterwards/**/*.test.ts'

export function registerTest(program: Command): void {
  program
    .command('test')
    .description('run the tests; same as npm test')
    .addArgument(new Argument('[part]', 'only this part').choices([...parts]).default('all'))
    .action(async (part: Part) => {
      const files = (...wanted: readonly (keyof typeof patterns)[]): readonly string[] =>
        wanted
          .filter((each) => part === each || (part === 'all' && !byNameOnly.includes(each)))
          .flatMap((each) => globSync(patterns[each], { cwd: checkout }))
      const unit = { files: files('unit', 'property'), concurrency: 2 }
      const inDocker = [
        // Half of what an integration test does is waiting. None has a whole world: its containers would starve the other lanes.
        { files: longestFirst(files('integration')), concurrency: 3 },
        // Two worlds at once are more than two processors can carry, and drills judge how fast a world is: one at a time.
        { files: files('shared-world'), concurrency: 1 },
        { files: files('own-world', 'more-worlds'), concurrency: 1 },
        { files: globSync(afterwards, { cwd: checkout }), concurrency: 1 },
      ]
      const needsDocker = part !== 'unit' && part !== 'property'
      const passed = needsDocker ? await withImages(unit, inDocker) : await runTestGroups([unit], checkout)
      process.exitCode = passed ? 0 : 1
    })
}

/** So all lanes end together. */
function longestFirst(files: readonly string[]): readonly string[] {
  const rank = (file: string): number => (longest.some((name) => file.endsWith(`/${name}.test.ts`)) ? 0 : 1)
  return files.toSorted((left, right) => rank(left) - rank(right))
}

/** The unit tests run while the images are built: they use the processors when a build waits for a download. */
async function withImages(unit: TestGroup, inDocker: readonly TestGroup[]): Promise<boolean> {
  const config = hostConfig()
  const engine = await connectEngine(config, say)
  const run = randomBytes(2).toString('hex')
  const interrupted = interruption('the tests end, and their worlds are removed')
  const unbuilt = new AbortController()
  const signal = AbortSignal.any([interrupted, unbuilt.signal])
  const beside = buildImages(engine, config, { backups: true }, interrupted).catch((error: unknown) =>
    unbuilt.abort(error),
  )
  const removeWorlds = async (): Promise<void> => {
    for (const world of await listWorlds(engine.docker))
      if (new RegExp(`^test-.*-${run}[0-9a-z]{3}(-|$)`).test(world)) await removeWorld(engine.docker, world)
  }
  try {
    const groups = [{ ...unit, beside }, ...inDocker]
    const passed = await runTestGroups(groups, checkout, { signal, run, afterGroup: removeWorlds })
    unbuilt.signal.throwIfAborted()
    return passed
  } finally {
    await removeWorlds()
  }
}
